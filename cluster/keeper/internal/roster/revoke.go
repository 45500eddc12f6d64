package roster

import (
	"cmp"
	"context"
	"encoding/hex"
	"fmt"
	"slices"
	"strings"

	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/rpc"
	"github.com/zerokeeper/zero/transport/trust"
)

func (r *Registrar) revoke(ctx context.Context, c *rpc.Request[api.RevokeRequest]) (api.RevokeAnswer, error) {
	req := c.Body
	if _, err := r.current(ctx); err != nil {
		return api.RevokeAnswer{}, err
	}
	keepers := r.askKeepers(ctx, reportRequest{})
	// A key that was first seen a moment ago counts too. The request's context would put its event on that proposal.
	adopting, cancel := context.WithTimeout(context.Background(), reportTimeout)
	defer cancel()
	if err := r.adopt(adopting, keepers); err != nil {
		r.env.Log.Warn("a key was not recorded, and can be revoked only by its digest", "error", err)
	}
	state := r.env.Store.State()
	keys, err := keysOf(state, req)
	if err != nil {
		return api.RevokeAnswer{}, err
	}
	command := &fsm.RevokeCredentials{Credentials: keys}
	bar, barred := r.nextBar(nameToBar(req, keys))
	if req.Bar {
		if err := r.checkBar(req, keys); err != nil {
			return api.RevokeAnswer{}, err
		}
		if !barred {
			command.Credentials, command.Bars, barred = append(slices.Clone(keys), bar), true, true
		}
	}
	for _, j := range state.JoinTokens() {
		sameName := j.Role == req.Role && j.Name == req.Name
		inCluster := req.Cluster == "" || j.Cluster == "" || j.Cluster == req.Cluster
		if req.Key == "" && sameName && inCluster && j.Usable(r.now()) {
			command.Tokens = append(command.Tokens, j.Digest)
		}
	}
	if len(keys)+len(command.Tokens) == 0 {
		return api.RevokeAnswer{}, nothingToRevoke(req)
	}
	if !req.Force {
		if err := r.needed(state, keys, keepers, c.Caller.Identity.Key); err != nil {
			return api.RevokeAnswer{}, err
		}
	}
	if err := r.propose(ctx, command); err != nil {
		return api.RevokeAnswer{}, err
	}
	r.spread(ctx)
	answer := api.RevokeAnswer{Revoked: []api.Identity{}, Tokens: len(command.Tokens), Barred: barred}
	answer.Renewable = r.env.Trust.External() && !barred && req.Key == ""
	for _, key := range keys {
		answer.Revoked = append(answer.Revoked, identityOf(state.Trust().Fleet, &key))
	}
	if req.Role == api.RoleOperator {
		answer.Issued, answer.IssuedTokens = r.issuedBy(req.Name)
	}
	return answer, nil
}

// issuedBy lists the valid identities and the unused tokens that an operator has made, directly or through other operators.
func (r *Registrar) issuedBy(operator string) (identities []api.Identity, tokens []api.PendingToken) {
	state, now := r.env.Store.State(), r.now()
	makers := heirsOf(state, operator)
	for _, c := range state.Credentials() {
		if makers[c.By] && c.Valid(now) {
			identities = append(identities, identityOf(state.Trust().Fleet, c))
		}
	}
	for _, j := range state.JoinTokens() {
		if makers[j.By] && j.Usable(now) {
			tokens = append(tokens, pending(j))
		}
	}
	slices.SortStableFunc(identities, func(a, b api.Identity) int { return cmp.Or(cmp.Compare(a.Role, b.Role), cmp.Compare(a.Name, b.Name)) })
	slices.SortFunc(tokens, byRoleAndName)
	return identities, tokens
}

// heirsOf returns the names of an operator and of all operators that descend from it. A revoked or expired one still links the chain.
func heirsOf(state *fsm.State, operator string) map[string]bool {
	issued := map[string][]string{}
	for _, c := range state.Credentials() {
		if c.Role == api.RoleOperator {
			issued[c.By] = append(issued[c.By], c.Name)
		}
	}
	heirs := map[string]bool{}
	for queue := []string{operator}; len(queue) > 0; queue = queue[1:] {
		if next := queue[0]; !heirs[next] {
			heirs[next], queue = true, append(queue, issued[next]...)
		}
	}
	return heirs
}

func nothingToRevoke(req api.RevokeRequest) error {
	if req.Name == "" {
		return api.Errorf(api.KeyMissing, "the role %.64q has no valid first join file: name the identity to revoke", req.Role)
	}
	return api.Errorf(api.KeyMissing, "the certificate list has no %.64s %.64q: `zeroctl trust list` shows the identities; "+
		"a certificate that no keeper has seen is revoked by its key, or ends with `zeroctl trust rotate-ca`", req.Role, req.Name)
}

// keysOf finds the keys that a request names. Keys that are revoked already count only if there are no others, so that a retry succeeds.
func keysOf(state *fsm.State, req api.RevokeRequest) ([]fsm.Credential, error) {
	var valid, revoked []fsm.Credential
	for _, c := range state.Credentials() {
		sameName := c.Name != "" && c.Role == req.Role && c.Name == req.Name
		inCluster := req.Cluster == "" || c.Cluster == req.Cluster
		switch {
		case trust.IsBar(c.Key):
		case !sameName || !inCluster || !strings.HasPrefix(c.Key, req.Key):
		case c.Revoked == 0:
			valid = append(valid, *c)
		default:
			revoked = append(revoked, *c)
		}
	}
	switch {
	case slices.ContainsFunc(valid, func(c fsm.Credential) bool { return c.Cluster != valid[0].Cluster }):
		return nil, api.Errorf(api.BadRequest, "several clusters have a proxy %q: name the cluster", req.Name)
	case len(valid) > 0:
		return valid, nil
	case len(revoked) > 0 || req.Key == "":
		return revoked, nil
	}
	if other := state.Credential(req.Key); other != nil && other.Name != "" {
		return nil, api.Errorf(api.BadRequest, "the key belongs to %s %s, not to %.64s %.64s", other.Role, other.Name, req.Role, req.Name)
	}
	if raw, err := hex.DecodeString(req.Key); err != nil || len(raw) != 32 || req.Key != strings.ToLower(req.Key) {
		return nil, api.Errorf(api.BadRequest, "the certificate list has no such key of that name, so give all its 64 hex digits, in lower case")
	}
	return []fsm.Credential{{Key: req.Key, Role: req.Role, Name: req.Name, Cluster: req.Cluster, Adopted: true}}, nil
}

// needed refuses a revocation that would stop writes, or lock the caller out.
func (r *Registrar) needed(state *fsm.State, keys []fsm.Credential, keepers []report, caller string) error {
	goes := func(key string) bool {
		return slices.ContainsFunc(keys, func(c fsm.Credential) bool { return c.Key == key })
	}
	for _, c := range keys {
		why := ""
		switch {
		case c.Revoked != 0:
		case c.Key == caller:
			why = "is your own identity: let another operator revoke it"
		case c.Role == api.RoleAgent:
			why = neededAgent(state, c)
		case c.Role == api.RoleProxy:
			why = r.neededProxy(state, c)
		case c.Role == api.RoleKeeper:
			why = neededKeeper(keepers, c, goes)
		}
		if why != "" {
			return api.Errorf(api.Conflict, "%s %s %s, or use --force", c.Role, c.Name, why)
		}
	}
	return nil
}

func neededAgent(state *fsm.State, c fsm.Credential) string {
	if g, i := state.GroupOf(c.Datasource); g != nil && i == g.Writable && !awaitsSuccessor(state, c) {
		return fmt.Sprintf("guards the primary of host group %s, which stops writing without its agent's lease: switch the group first", g.Name)
	}
	return ""
}

func (r *Registrar) neededProxy(state *fsm.State, c fsm.Credential) string {
	v := r.refresh()
	takesOver := func(p *fsm.Proxy) bool {
		return p.ID != c.Name && !p.IsInstance() && p.Status == fsm.StatusUp && (v.row.Mode != fsm.TrustClosed || len(v.valid[name{api.RoleProxy, p.Cluster, p.ID}]) > 0)
	}
	own := state.Proxy(c.Cluster, c.Name)
	if own == nil || own.IsLocal() || own.Status == fsm.StatusUnreg || slices.ContainsFunc(state.Proxies(c.Cluster), takesOver) {
		return ""
	}
	return fmt.Sprintf("is the last proxy of cluster %s, whose clients could not write any more: start another one first", c.Cluster)
}

func neededKeeper(keepers []report, c fsm.Credential, goes func(key string) bool) string {
	voters, remain, member := 0, 0, false
	for _, k := range keepers {
		its := k.uses(&c) || k.Identity != nil && goes(k.Identity.Key)
		if its && k.member.Leader {
			return "leads: move the leadership first"
		}
		if member = member || its; k.member.Voter {
			voters++
			if !its && k.Error == "" {
				remain++
			}
		}
	}
	if member && remain <= voters/2 {
		return fmt.Sprintf("is needed for the majority, because only %d of %d voters would answer: bring the others back first", remain, voters)
	}
	return ""
}

// Removed revokes the keys of keepers that an operator has just removed. before lists the members before that.
// The key of an own PKI stays, because it outlives the keeper's directory and may join again.
func (r *Registrar) Removed(ctx context.Context, before []api.Member) error {
	var command fsm.RevokeCredentials
	state := r.env.Store.State()
	removed := slices.DeleteFunc(slices.Clone(before), func(m api.Member) bool { return state.Member(m.ID) != nil })
	hasKey := func(m api.Member) bool { // then another key of its name is that of a successor, which waits for this removal
		return slices.ContainsFunc(state.Credentials(), func(c *fsm.Credential) bool { return c.Member == m.ID })
	}
	for _, c := range state.Credentials() {
		// A key that no round has tied to its member yet counts by its name, unless a successor has that name.
		byName := c.Role == api.RoleKeeper && c.Member == "" && !slices.ContainsFunc(state.Members(), func(m *fsm.Member) bool { return m.Name == c.Name })
		if c.Revoked == 0 && slices.ContainsFunc(removed, func(m api.Member) bool { return m.ID == c.Member || byName && m.Name == c.Name && !hasKey(m) }) {
			command.Credentials = append(command.Credentials, *c)
		}
	}
	if len(command.Credentials) == 0 || r.env.Trust.External() {
		return nil
	}
	if err := r.propose(ctx, &command); err != nil {
		return api.Errorf(api.OutcomeUnknown, "the keeper is removed, but its key may still be valid (%v): run `zeroctl trust revoke keeper %s`",
			err, command.Credentials[0].Name)
	}
	return nil
}
