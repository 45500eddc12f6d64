package roster

import (
	"context"
	"maps"
	"math"
	"slices"
	"time"

	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/wire"
)

const (
	// lapseAfter is the silence after which the key of a proxy without a registration lapses.
	lapseAfter = 30 * time.Second
	// yieldAfter is the same for any proxy whose name another one claims. A running proxy asks for the roster once in pollTime.
	yieldAfter = 2 * pollTime
)

func (r *Registrar) standingSecret(ctx context.Context, req api.TokenRequest, by string) (api.TokenAnswer, error) {
	if req != (api.TokenRequest{Role: req.Role, Cluster: req.Cluster, Standing: true, Digest: req.Digest}) {
		return api.TokenAnswer{}, api.Errorf(api.BadRequest, "a standing secret has only a role and, for proxies, a cluster")
	}
	state, ca, err := r.signer(ctx)
	if err != nil {
		return api.TokenAnswer{}, err
	}
	if req.Digest != "" {
		if state.JoinToken(req.Digest) == nil {
			err = r.propose(ctx, &fsm.SetStandingSecret{Digest: req.Digest, Role: req.Role, Cluster: req.Cluster, By: by})
		}
		return api.TokenAnswer{}, err
	}
	join := ca.StandingToken(req.Role)
	if err := r.propose(ctx, &fsm.SetStandingSecret{Digest: join.Digest(), Role: req.Role, Cluster: req.Cluster, By: by}); err != nil {
		return api.TokenAnswer{}, err
	}
	return api.TokenAnswer{Token: join.Token(), Expires: timeOf(math.MaxInt64)}, nil
}

// Listed refuses a caller whose key has lapsed. A follower may not have applied the enrolment yet, so it names the leader.
func (r *Registrar) Listed(caller wire.Principal) error {
	id := caller.Identity
	if id == nil || !id.Lapses || r.env.Store.State().Credential(id.Key) != nil {
		return nil
	}
	if err := r.env.Leads(); err != nil {
		return err
	}
	return api.Errorf(api.IdentityExpired, "the identity of proxy %s lapsed while it was away: it enrols again by itself, if its standing secret is still valid", id.Name)
}

// lapseUnlisted ends the keys of proxies that are gone. Package fleet has removed their registrations, after their leases.
func (r *Registrar) lapseUnlisted(ctx context.Context) error {
	state := r.env.Store.State()
	return r.lapse(ctx, lapseAfter, func(c *fsm.Credential) bool {
		return !slices.ContainsFunc(state.Proxies(c.Cluster), func(p *fsm.Proxy) bool { return p.Name() == c.Name })
	})
}

// freeName ends the key of a silent proxy whose name is claimed, and returns the new state. The successor's registration waits for the old lease (R5).
func (r *Registrar) freeName(claim api.Identity) (*fsm.State, error) {
	ctx, cancel := context.WithTimeout(context.Background(), reportTimeout) // the request's context would put its event on this proposal
	defer cancel()
	err := r.lapse(ctx, yieldAfter, func(c *fsm.Credential) bool {
		return c.Cluster == claim.Cluster && c.Name == claim.Name && c.Key != claim.Key
	})
	return r.env.Store.State(), err
}

// lapse ends the chosen keys that this leader has not heard for that long. Time without a leader does not count.
func (r *Registrar) lapse(ctx context.Context, silence time.Duration, chosen func(*fsm.Credential) bool) error {
	keys := slices.DeleteFunc(r.env.Store.State().Credentials(), func(c *fsm.Credential) bool {
		return !c.Lapses || c.Revoked != 0 || time.Duration(r.now()-c.Since).Abs() < silence
	})
	var command fsm.LapseKeys
	for _, c := range keys {
		silent := false
		r.inTerm(func(t *leading) { silent = min(time.Since(t.since), time.Since(t.confirmed[c.Key].at)) >= silence })
		if silent && chosen(c) {
			command.Keys = append(command.Keys, c.Key)
		}
	}
	if len(command.Keys) == 0 {
		return nil
	}
	if err := r.propose(ctx, &command); err != nil {
		return err
	}
	r.inTerm(func(t *leading) {
		maps.DeleteFunc(t.confirmed, func(key string, _ confirmation) bool { return slices.Contains(command.Keys, key) })
		maps.DeleteFunc(t.refused, func(_ name, last refusal) bool { return time.Since(last.at) > refusalMemory })
	})
	return nil
}

// awaitsSuccessor reports whether an agent is lost, and its revocation lets another one in with the standing secret.
func awaitsSuccessor(state *fsm.State, agent fsm.Credential) bool {
	row := state.Agent(agent.Datasource)
	return row != nil && row.Status == fsm.StatusLost &&
		slices.ContainsFunc(state.JoinTokens(), func(j *fsm.JoinToken) bool { return j.Standing && j.Role == api.RoleAgent })
}
