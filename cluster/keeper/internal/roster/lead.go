package roster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/zerokeeper/zero/cluster/keeper/internal/propose"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/rpc"
	"github.com/zerokeeper/zero/transport/trust"
	"github.com/zerokeeper/zero/transport/wait"
)

const (
	// Bounds of the pause between two rounds of the leader. The pause doubles while nothing changes.
	shortestPause, longestPause = 25 * time.Millisecond, 3 * time.Second
	reportTimeout               = 2 * time.Second
)

// reportRequest is the body of TrustReport.
type reportRequest struct {
	Callers bool   `json:"callers,omitempty"` // list them
	Member  string `json:"member,omitempty"`  // whom the leader means
}

// report is what a member has answered.
type report struct {
	api.KeeperTrust
	member api.Member
}

func (r *Registrar) answerReport(_ context.Context, c *rpc.Request[reportRequest]) (api.KeeperTrust, error) {
	// The leader ties the reported key to the member, and revokes it at that member's removal.
	if meant := c.Body.Member; meant != "" && meant != r.env.MemberID() {
		return api.KeeperTrust{}, api.Errorf(api.IdentityMismatch, "another keeper, named %s, answers at its address: DNS is outdated, or the member's data directory was lost", r.env.Name())
	}
	return r.ownReport(c.Body), nil
}

func (r *Registrar) ownReport(asked reportRequest) api.KeeperTrust {
	holder := r.env.Trust
	roster := holder.Roster()
	own := api.KeeperTrust{Name: r.env.Name(), Signs: holder.Authority() != nil, Holds: roster.Version, Mode: holder.Mode()}
	if r.env.JoinCA != nil {
		own.JoinCA = r.env.JoinCA()
	}
	if id, ok := holder.Identity(); ok {
		own.Identity = &id
		if !holder.External() {
			own.Authority = trust.Hash(roster.Authorities[len(roster.Authorities)-1])
		}
	}
	for _, c := range r.unrecorded() {
		own.Unknown = append(own.Unknown, identityOf(roster.Fleet, &c))
	}
	if asked.Callers {
		own.Callers, own.Unlisted = r.Callers.list()
	}
	return own
}

// askKeepers gets every member's report.
func (r *Registrar) askKeepers(ctx context.Context, asked reportRequest) []report {
	ctx, cancel := context.WithTimeout(ctx, reportTimeout)
	defer cancel()
	members := r.env.Members()
	reports := make([]report, len(members))
	var calls sync.WaitGroup
	for i, m := range members {
		calls.Go(func() {
			var theirs api.KeeperTrust
			asked := reportRequest{Callers: asked.Callers, Member: m.ID}
			if m.ID == r.env.MemberID() {
				theirs = r.ownReport(asked)
			} else if err := rpc.Call(ctx, rpc.To(r.env.CallAt, m.Address), api.TrustReport, nil, asked, &theirs); errors.Is(err, api.ErrUnknownRequest) {
				theirs = api.KeeperTrust{Error: "its program is too old for trust: upgrade it"}
			} else if err != nil {
				theirs = api.KeeperTrust{Error: err.Error()}
			}
			theirs.Name = cmp.Or(m.Name, m.Address)
			reports[i] = report{theirs, m}
		})
	}
	calls.Wait()
	return reports
}

// nudge asks the leader's loop for a round.
func (r *Registrar) nudge() {
	select {
	case r.wake <- struct{}{}:
	default:
	}
}

// Lead implements feature.Feature. It begins trust when the keepers' files allow it, and records the keys that keepers have seen.
func (r *Registrar) Lead(ctx context.Context, _ uint64) {
	if r.env.Trust == nil {
		return
	}
	r.setTerm(&leading{since: time.Now(), confirmed: map[string]confirmation{}})
	defer r.setTerm(nil)
	if _, proved := r.env.Trust.Identity(); !proved && unused(r.env.Store.State()) {
		r.env.Log.Warn("this new group has no join file and is open: whoever reaches a keeper's port can move a primary; run `zeroctl trust init`")
	}
	logged := ""
	pauses := wait.Backoff{Min: shortestPause, Max: longestPause}
	for pause := shortestPause; wait.Sleep(ctx, shortestPause); pause = pauses.After(pause) {
		changed := r.env.Trust.Changed()
		if err := r.round(ctx); err != nil && ctx.Err() == nil && err.Error() != logged {
			logged = err.Error()
			r.env.Log.Warn("the certificate list lacks a change, which the leader tries again", "error", err)
		}
		select {
		case <-ctx.Done():
		case <-time.After(pause):
		case <-r.wake:
			pause = shortestPause
		case <-changed:
			pause = shortestPause
		}
	}
}

func (r *Registrar) setTerm(t *leading) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.term = t
}

// unused reports whether nobody has used the group yet.
func unused(state *fsm.State) bool {
	return state.Trust() == nil && state.Epoch() == 0 && len(state.Configs("")) == 0 && state.SectionCount() == 0
}

func (r *Registrar) round(ctx context.Context) error {
	keepers := r.askKeepers(ctx, reportRequest{})
	var hindrance string
	if r.env.Store.State().Trust() == nil {
		hindrance = r.begin(ctx, keepers)
	}
	r.inTerm(func(t *leading) { t.keepers, t.hindrance = keepers, hindrance })
	if r.refresh().row == nil {
		return nil
	}
	if own := r.env.Trust.Roster(); r.lacks(own) { // the state was restored, and the folder trust was kept
		if err := r.merge(ctx, own, "keeper "+r.env.Name()); err != nil {
			return err
		}
	}
	return errors.Join(r.adopt(ctx, keepers), r.forget(ctx), r.lapseUnlisted(ctx))
}

// begin stores the first roster, or says what hinders that. It says nothing while no keeper has a certificate.
func (r *Registrar) begin(ctx context.Context, keepers []report) (hindrance string) {
	if !slices.ContainsFunc(keepers, func(k report) bool { return k.Identity != nil }) {
		return ""
	}
	if differ := differences(keepers); differ != "" {
		return differ
	}
	held := r.env.Trust.Roster()
	command := &fsm.BeginTrust{Fleet: held.Fleet, Mode: fsm.TrustMixed, Authorities: held.Authorities}
	switch {
	case held.Version > 0:
		command.Mode = string(held.Mode)
	case bornClosed(r.env.Store.State(), keepers):
		command.Mode = fsm.TrustClosed
	}
	var lacking []string
	for _, k := range keepers {
		switch {
		case k.Error == "" && k.Identity == nil:
			lacking = append(lacking, "keeper "+k.Name+" has no join file")
		case k.Error != "" && held.Version == 0 && command.Mode != fsm.TrustClosed: // it may speak only plain, which would end now
			lacking = append(lacking, "keeper "+k.Name+" does not tell its CA: "+k.Error)
		}
	}
	if len(lacking) > 0 {
		return strings.Join(lacking, "; ")
	}
	if r.env.Trust.External() { // each program trusts its own CA file, which may be long
		command.Authorities = held.Authorities[len(held.Authorities)-1:]
	}
	if join := r.env.Trust.Founding(); join != nil && join.Authority().Fleet() == held.Fleet {
		digests := join.RoleDigests()
		for _, role := range slices.Sorted(maps.Keys(digests)) {
			switch cluster := join.StandingCluster(); {
			case cluster == "":
				command.Secrets = append(command.Secrets, fsm.RoleSecret{Role: role, Digest: digests[role], Node: role == api.RoleProxy && join.MakesNodes()})
			case role == api.RoleProxy:
				command.Standing = append(command.Standing, fsm.SetStandingSecret{Role: role, Digest: digests[role], Cluster: cluster})
			default:
				command.Standing = append(command.Standing, fsm.SetStandingSecret{Role: role, Digest: digests[role]})
			}
		}
		if operator, ok := join.Operator(); ok {
			first := propose.Credential(operator)
			first.Issuer = join.Authority().Hash()
			command.Operators = append(command.Operators, first)
		}
	}
	if err := r.propose(ctx, command); err != nil {
		return err.Error()
	}
	if len(command.Secrets)+len(command.Standing) == 0 && !r.env.Trust.External() {
		r.env.Log.Warn("trust began without the leader's join file, so the proxies' and agents' join files are unknown: use `zeroctl trust token`")
	}
	return ""
}

// bornClosed reports whether the group has formed with join files, so that it never had a plain caller.
// One keeper with a join file and an empty directory proves nothing: it may have got a new disk, or a snapshot.
func bornClosed(state *fsm.State, keepers []report) bool {
	closed := 0
	for _, k := range keepers {
		if k.Mode == api.TrustClosed {
			closed++
		} else if k.Error == "" {
			return false
		}
	}
	return state.Epoch() == 0 && closed > len(keepers)/2
}

// differences describes keepers that have different fleets or first CAs. It is empty if they agree.
func differences(keepers []report) string {
	begun := slices.ContainsFunc(keepers, func(k report) bool { return k.Holds > 0 }) // then the roster names the CAs, and may change them
	byCA := map[string][]string{}
	for _, k := range keepers {
		if k.Identity == nil {
			continue
		}
		ca := "fleet " + k.Identity.Fleet
		if k.Authority != "" && !begun {
			ca += fmt.Sprintf(" with CA %.12s", k.Authority)
		}
		byCA[ca] = append(byCA[ca], k.Name)
	}
	if len(byCA) < 2 {
		return ""
	}
	var parts []string
	for _, ca := range slices.Sorted(maps.Keys(byCA)) {
		parts = append(parts, strings.Join(byCA[ca], ", ")+": "+ca)
	}
	return "the keepers have different CAs (" + strings.Join(parts, "; ") + ")"
}

// adopt records the keepers' own keys, and the certificates that they have verified.
func (r *Registrar) adopt(ctx context.Context, keepers []report) error {
	row := r.refresh().row
	found := r.unrecorded()
	for _, k := range keepers {
		if k.Identity == nil || k.Identity.Fleet != row.Fleet || r.untrusted(row.Authorities, k.Authority) {
			continue
		}
		own := propose.Credential(*k.Identity)
		own.Member, own.Linked = k.member.ID, k.Mode != api.TrustOpen
		found = append(found, own)
		for _, id := range k.Unknown {
			found = append(found, propose.Credential(id))
		}
	}
	var errs []error
	for _, c := range found {
		errs = append(errs, r.record(ctx, c))
	}
	return errors.Join(errs...)
}

// untrusted reports whether the hash of a CA is known, and is none of a roster's. An own PKI's CAs are not in the roster.
func (r *Registrar) untrusted(authorities [][]byte, hash string) bool {
	return hash != "" && !r.env.Trust.External() && !slices.ContainsFunc(authorities, func(der []byte) bool { return trust.Hash(der) == hash })
}

// record stores what the state lacks of a verified certificate.
func (r *Registrar) record(ctx context.Context, c fsm.Credential) error {
	if !news(r.env.Store.State(), c) {
		return nil
	}
	return r.propose(ctx, &fsm.AdoptCredential{Credential: c})
}
