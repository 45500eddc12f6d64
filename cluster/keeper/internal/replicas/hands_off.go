package replicas

import (
	"context"
	"slices"
	"time"

	"github.com/zerokeeper/zero/cluster/keeper/internal/propose"
	"github.com/zerokeeper/zero/cluster/keeper/internal/stops"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/rpc"
	"github.com/zerokeeper/zero/transport/wait"
)

// handsOffWait bounds an operator's wait for a replica to leave the record. A few heartbeats are enough.
const handsOffWait = 15 * time.Second

// groupHandsOff makes zero stop managing a replica, or manage it again. It answers when the operator may change the server.
func (r *Record) groupHandsOff(ctx context.Context, c *rpc.Request[api.GroupHandsOffRequest]) (rpc.None, error) {
	if err := r.Env.Leads(); err != nil {
		return rpc.None{}, err
	}
	body := c.Body
	if body.ForMS < 0 || body.ForMS > (366*24*time.Hour).Milliseconds() {
		return rpc.None{}, api.Errorf(api.BadRequest, "forMs %d: want up to a year", body.ForMS)
	}
	_, again, err := propose.Replied(r.Env.Store.State(), c.Raw)
	if err == nil && !again && body.On {
		var release func()
		job := stops.Job{Work: stops.HandsOff, Address: body.Address}
		release, err = stops.Admit(r.Env.Agents, job, func() error { return r.mayTake(body.HostGroup, body.Address) })
		defer release()
	}
	if err != nil {
		return rpc.None{}, err
	}
	if !again {
		change := &fsm.SetHandsOff{
			Group: body.HostGroup, Address: body.Address, On: body.On, By: c.Caller.ID, Reason: body.Reason, For: body.ForMS * int64(time.Millisecond),
		}
		if _, err := r.Env.Propose(ctx, c.Raw, change); err != nil {
			return rpc.None{}, err
		}
		r.Env.Log.Info("maintenance mode", "group", body.HostGroup, "datasource", body.Address, "on", body.On, "by", c.Caller.ID, "reason", body.Reason)
	}
	if !body.On {
		return rpc.None{}, nil
	}
	return rpc.None{}, r.awaitHandsOff(ctx, body.HostGroup, body.Address)
}

// mayTake runs the checks for hands-off that need heartbeats. The state machine runs the others.
func (r *Record) mayTake(name, address string) error {
	state := r.Env.Store.State()
	g, index := state.GroupOf(address)
	if g == nil || g.Name != name || index == g.Writable {
		return nil
	}
	refused := func(format string, args ...any) error { return api.Errorf(api.InvalidSwitch, format, args...) }
	group := stops.Describe(r.Env.Agents, state, g)
	code, obstacle := api.CodeOf(group.Obstacle(stops.HandsOff, address))
	switch b, recorded := group.Servers[address], g.Replica(address); {
	case !b.Fresh:
		return refused("the agent of %s is silent, so it cannot confirm that it leaves the server alone: start the agent", address)
	case !b.KnowsApart:
		return refused("the agent of %s is too old to leave its server alone: upgrade it first", address)
	case code != api.OK:
		return refused("%s", obstacle)
	case recorded != "" && recorded != fsm.ReplicaLeaving && !group.Relieved(address):
		return group.Cost(address).Explain(refused("%s is the last acknowledging replica of host group %s: add or repair another replica first", address, name))
	}
	return nil
}

// awaitHandsOff waits until the replica has left the record, and its agent has acted on the hold.
func (r *Record) awaitHandsOff(ctx context.Context, group, address string) error {
	ctx, cancel := context.WithTimeout(ctx, handsOffWait)
	defer cancel()
	for {
		if err := r.Env.Leads(); err != nil {
			return err
		}
		state := r.Env.Store.State()
		g := state.Group(group)
		if g == nil || g.Taken(address) == nil {
			return api.Errorf(api.Conflict, "the hold on %s has ended meanwhile", address)
		}
		awaited := r.Awaited(state, g, address)
		if awaited == "" {
			return nil
		}
		if !wait.Sleep(ctx, recordGap) {
			return api.Errorf(api.InvalidSwitch, "%s is not in maintenance mode yet: %s. The request stays in force: repeat the command before you change the server", address, awaited)
		}
	}
}

// Awaited says what is missing until a replica that is apart is outside the record and its agent knows why, or returns "".
func (r *Record) Awaited(state *fsm.State, g *fsm.HostGroup, address string) string {
	v := r.viewRecord(state, g)
	i := slices.IndexFunc(g.Recorded, func(r fsm.Recorded) bool { return r.Address == address })
	switch b, hold := v.beats[address], g.Taken(address); {
	case i >= 0 && b.SemiSync.Replica && b.SemiSync.Known && !b.SemiSync.Managed:
		return "it acknowledges, and its agent does not manage semi-sync"
	case i >= 0 && !v.stopped(g.Recorded[i]):
		return "its agent has not confirmed that it acknowledges nothing"
	case i >= 0:
		return "no other member has all that it acknowledged"
	case hold != nil && !(b.KnowsApart && v.acted(b, hold.Index)):
		return "its agent has not confirmed the hold"
	}
	return ""
}

// runOut ends a hold whose time is over, or returns nil.
func (r *Record) runOut(g *fsm.HostGroup) *fsm.SetHandsOff {
	for _, h := range g.HandsOff {
		if h.RunOut(r.Env.Now()) {
			return &fsm.SetHandsOff{Group: g.Name, Address: h.Address, By: "keeper " + r.Env.Name(), Index: h.Index}
		}
	}
	return nil
}

// lastResort reports whether replicas join although they cannot receive: the primary is gone, and an operator has relaxed the
// zone rule. A failover under PolicyAvailable can then promote one of the primary's neighbours. The same holds for the replicas of
// an empty primary if none is a member, and for those of a primary that is gone after it wrote alone.
func (v recordView) lastResort() bool {
	p := v.beats[v.primary]
	return (v.group.ZonesRelaxed.On || v.group.Degraded.Alone) && (p.Silent || p.Dead) || v.orphaned()
}

// groupRelaxZones suspends a group's zone rule, or applies it again.
func (r *Record) groupRelaxZones(ctx context.Context, c *rpc.Request[api.GroupRelaxZonesRequest]) (rpc.None, error) {
	if err := r.Env.Leads(); err != nil {
		return rpc.None{}, err
	}
	_, err := r.Env.Propose(ctx, c.Raw, &fsm.RelaxZones{Group: c.Body.HostGroup, On: c.Body.On, By: c.Caller.ID, Reason: c.Body.Reason})
	if err == nil {
		r.Env.Log.Warn("zone rule", "group", c.Body.HostGroup, "relaxed", c.Body.On, "by", c.Caller.ID, "reason", c.Body.Reason)
	}
	return rpc.None{}, err
}
