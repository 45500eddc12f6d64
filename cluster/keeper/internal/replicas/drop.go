package replicas

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	"github.com/zerokeeper/zero/cluster/keeper/internal/position"
	"github.com/zerokeeper/zero/cluster/keeper/internal/propose"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/gtid"
	"github.com/zerokeeper/zero/transport/rpc"
)

// replicaDrop forces a replica out of the record. A permanently lost replica cannot confirm that it stopped acknowledging.
func (r *Record) replicaDrop(ctx context.Context, c *rpc.Request[api.ReplicaDropRequest]) (api.ReplicaDropAnswer, error) {
	if err := r.Env.Leads(); err != nil {
		return api.ReplicaDropAnswer{}, err
	}
	if c.Body.Reason == "" {
		return api.ReplicaDropAnswer{}, api.Errorf(api.BadRequest, "%s: a reason is needed: it is what the others will read", c.Raw.Name)
	}
	if _, again, err := propose.Replied(r.Env.Store.State(), c.Raw); again || err != nil {
		return api.ReplicaDropAnswer{}, err
	}
	beat := r.Presence.Agent(c.Body.Address)
	if g := r.Env.Store.State().Group(c.Body.HostGroup); g != nil && beat.Fresh() && !beat.Dead && beat.Receiving && beat.Source == g.Primary() {
		return api.ReplicaDropAnswer{}, api.Errorf(api.InvalidSwitch, "%s follows the primary, its agent was heard %v ago: it would rejoin the semi-sync set at once. Stop its server, or take it out of the configuration", c.Body.Address, beat.Age.Round(time.Millisecond))
	}
	others, forgone := r.marksWithout(c.Body.HostGroup, c.Body.Address)
	_, err := r.Env.Propose(ctx, c.Raw, &fsm.SetReplica{Group: c.Body.HostGroup, Address: c.Body.Address, Force: true, Why: c.Body.Reason, Received: Storable(r.Env, others...)})
	if err == nil {
		r.highestPositions.forget(c.Body.Address)
		r.Env.Log.Warn("a replica was dropped from the semi-sync set by force: what it alone has acknowledged is not counted any more",
			"group", c.Body.HostGroup, "datasource", c.Body.Address, "alone", cmp.Or(forgone, "nothing is known"), "by", c.Caller.ID, "reason", c.Body.Reason)
	}
	return api.ReplicaDropAnswer{GivenUp: forgone}, err
}

// marksWithout returns the marks of the other replicas, and describes what only the given replica had.
func (r *Record) marksWithout(group, address string) (others []fsm.Received, forgone string) {
	g := r.Env.Store.State().Group(group)
	if g == nil {
		return nil, ""
	}
	all, rest := r.Marks(g), gtid.Set{}
	for _, m := range all {
		if had := position.Read(m.Position); had.Err() == nil && m.Address != address { // Missing names an unreadable mark
			rest = rest.Union(had)
		}
	}
	others = slices.DeleteFunc(slices.Clone(all), func(m fsm.Received) bool { return m.Address == address })
	forgone = Missing(all, rest)
	confirmed := r.Confirmed(g)
	if confirmed.Position == "" {
		return others, forgone
	}
	if len(others) == 0 { // R39: only an entry with a mark begins the first reign, which ends the confirmed position
		others = []fsm.Received{{Address: clientsOf + confirmed.Era}}
	}
	primary := r.Presence.Agent(g.Primary())
	if lacks := LacksConfirmed(confirmed.Position, rest); lacks != "" && (primary.Dead || primary.Silent) {
		forgone = strings.TrimPrefix(forgone+"; no other replica has "+lacks+", which clients saw confirmed", "; ")
	}
	return others, forgone
}
