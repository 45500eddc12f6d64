package roster

import (
	"cmp"
	"context"
	"slices"

	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/rpc"
	"github.com/zerokeeper/zero/transport/trust"
)

// Summary returns the part of a cluster's view that concerns trust.
func (r *Registrar) Summary(state *fsm.State) *api.TrustSummary {
	if row := state.Trust(); row != nil {
		return new(summaryOf(row))
	}
	return &api.TrustSummary{Mode: r.env.Trust.Mode(), Fleet: r.env.Trust.Roster().Fleet} // a new group is closed before it has a leader
}

func summaryOf(row *fsm.Trust) api.TrustSummary {
	return api.TrustSummary{Mode: api.TrustMode(row.Mode), Fleet: row.Fleet, Version: row.Version}
}

func (r *Registrar) status(ctx context.Context, _ *rpc.Request[struct{}]) (api.TrustStatusAnswer, error) {
	if _, err := r.env.Store.Linearizable(ctx); err != nil { // only the leader has the confirmations
		return api.TrustStatusAnswer{}, err
	}
	keepers := r.askKeepers(ctx, reportRequest{Callers: true})
	state := r.env.Store.State()
	answer := api.TrustStatusAnswer{TrustSummary: *r.Summary(state), Identities: []api.Enrolment{}}
	for _, k := range keepers {
		k.Unknown, k.Callers = nil, slices.DeleteFunc(slices.Clone(k.Callers), func(c api.PlainCaller) bool { return c.AgeMs >= defaultQuiet.Milliseconds() })
		answer.Keepers = append(answer.Keepers, k.KeeperTrust)
	}
	answer.Problem = differences(keepers)
	row := state.Trust()
	if row == nil {
		r.inTerm(func(t *leading) { answer.Problem = cmp.Or(answer.Problem, t.hindrance) })
		return answer, nil
	}
	answer.Plain = ruleOf(row.Plain)
	if row.Mode != fsm.TrustClosed {
		answer.Obstacles = r.obstacles(keepers, answer.Plain, defaultQuiet).CloseObstacles
	}
	authorities := row.Authorities
	if r.env.Trust.External() {
		authorities = r.env.Trust.Roster().Authorities
	}
	for _, der := range authorities {
		answer.Authorities = append(answer.Authorities, trust.Hash(der))
	}
	replaced := r.replaced(state)
	answer.Barred = r.barred(state)
	for _, c := range state.Credentials() {
		if trust.IsBar(c.Key) || c.Withdrawal() {
			continue
		}
		entry := api.Enrolment{
			Identity: identityOf(row.Fleet, c), Since: timeOf(c.Since), Expires: timeOf(c.Expires), Revoked: timeOf(c.Revoked), Adopted: c.Adopted,
			By: c.By, Rotated: timeOf(c.Rotated), Current: c.Digest, RetiredCA: r.untrusted(row.Authorities, c.Issuer),
			Ends: timeOf(c.Ends), Replaced: replaced[c.Key],
		}
		r.inTerm(func(t *leading) { entry.Holds = t.confirmed[c.Key].version })
		answer.Identities = append(answer.Identities, entry)
	}
	slices.SortStableFunc(answer.Identities, func(a, b api.Enrolment) int {
		return cmp.Or(cmp.Compare(a.Role, b.Role), cmp.Compare(a.Name, b.Name), a.Since.Compare(b.Since))
	})
	for _, j := range state.JoinTokens() {
		if j.Usable(r.now()) {
			answer.Tokens = append(answer.Tokens, pending(j))
		}
	}
	slices.SortFunc(answer.Tokens, byRoleAndName)
	return answer, nil
}

func pending(j *fsm.JoinToken) api.PendingToken {
	return api.PendingToken{Role: j.Role, Name: j.Name, Expires: timeOf(j.Expires), By: j.By, Standing: j.Standing, Cluster: j.Cluster}
}

func byRoleAndName(a, b api.PendingToken) int {
	return cmp.Or(cmp.Compare(a.Role, b.Role), cmp.Compare(a.Name, b.Name))
}
