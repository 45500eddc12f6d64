package replicas

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/zerokeeper/zero/cluster/keeper/feature"
	"github.com/zerokeeper/zero/cluster/keeper/internal/fleet"
	"github.com/zerokeeper/zero/cluster/keeper/internal/position"
	"github.com/zerokeeper/zero/cluster/keeper/internal/propose"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/rpc"
	"github.com/zerokeeper/zero/transport/wait"
	"github.com/zerokeeper/zero/transport/wire"
)

const (
	// ackStuck is how long commits wait without any acknowledgement before they count as stuck.
	ackStuck = time.Second
	// recordGap is the minimum time between two passes over all groups.
	recordGap = 20 * time.Millisecond
	// recordSteps limits the changes to one group's record per pass.
	recordSteps = 64
)

// Needs is what this package takes from the keeper and the fleet.
type Needs struct {
	Env         *feature.Env
	Times       fleet.Timing
	Presence    Presence
	Connections Connections
}

// Presence is the part of [fleet.Presence] that has the last heartbeats.
type Presence interface {
	Agent(address string) fleet.AgentBeat
	Proxy(p *fsm.Proxy) fleet.ProxyBeat
}

// Connections is the part of [fleet.Connections] that reaches agents.
type Connections interface {
	OrderAgent(ctx context.Context, address, name string, meta wire.Meta, body, answer any) error
}

// Record keeps each host group's record of replicas, and this term's memory of what they received.
type Record struct {
	Needs
	// MinSilence must pass before a lost replica leaves the record. A cut-off agent has stopped acknowledgements by then.
	MinSilence time.Duration

	highestPositions highestPositions
	restarts         restarts
	confirmations    confirmations
	due              chan struct{} // wakes Lead
}

// New returns a Record.
func New(needs Needs) *Record {
	r := &Record{Needs: needs, MinSilence: 5 * time.Second, due: make(chan struct{}, 1)}
	r.BeginTerm()
	return r
}

// BeginTerm forgets what earlier terms heard. Call it before any heartbeat of the term is answered.
func (r *Record) BeginTerm() {
	r.highestPositions.reset()
	r.restarts.reset()
	r.confirmations.reset()
}

// Handlers implements feature.Feature.
func (r *Record) Handlers() wire.Handlers {
	return wire.Handlers{
		api.ReplicaDrop:     rpc.Handle(r.replicaDrop, []string{"hostGroup", "address", "reason"}),
		api.GroupHandsOff:   rpc.Handle(r.groupHandsOff, []string{"hostGroup", "address"}),
		api.GroupRelaxZones: rpc.Handle(r.groupRelaxZones, []string{"hostGroup"}),
		api.GroupWriteAlone: rpc.Handle(r.groupWriteAlone, []string{"hostGroup"}),
		api.GroupReopen:     rpc.Handle(r.groupReopen, []string{"hostGroup", "reason"}),
	}
}

// Lead updates each group's record from heartbeats: which replicas may acknowledge (R17, R20), and whether the group is degraded.
func (r *Record) Lead(ctx context.Context, term uint64) {
	departures, aged := map[string]departure{}, map[string]agedConfirmation{}
	targets := map[string]target{}
	for {
		select {
		case <-ctx.Done():
			return
		case <-time.After(wait.UntilTick(r.Times.HeartbeatInterval / 2)):
		case <-r.due:
		}
		for _, g := range r.Env.Store.State().Groups() {
			r.readDepartures(ctx, g.Name, departures)
			r.readTarget(ctx, g.Name, targets)
			r.keepGroup(ctx, term, g.Name, departures, targets[g.Name])
			r.endLostConfirmed(ctx, term, g.Name, aged)
		}
		wait.Sleep(ctx, recordGap)
	}
}

// keepGroup changes one group's record step by step, and reads the state again after each change.
func (r *Record) keepGroup(ctx context.Context, term uint64, name string, departures map[string]departure, reach target) {
	for range recordSteps {
		state := r.Env.Store.State()
		g := state.Group(name)
		if g == nil || g.Removed || ctx.Err() != nil {
			return
		}
		change := r.nextChange(state, g, departures, reach)
		if change == nil {
			return
		}
		attempt, cancel := context.WithTimeout(ctx, r.Times.CallTimeout)
		err := propose.InTerm(attempt, r.Env, term, change)
		cancel()
		switch {
		case err == nil:
			r.logChange(g, change)
		case ctx.Err() != nil:
			return
		case errors.Is(err, api.ErrStaleGeneration), errors.Is(err, &api.Error{Code: api.SwitchInProgress}):
			return // the record changed meanwhile; check again later
		default:
			r.Env.Log.Warn("the record of a group cannot be changed", "group", name, "error", err)
			return
		}
	}
}

func (r *Record) logChange(g *fsm.HostGroup, change fsm.Command) {
	switch c := change.(type) {
	case *fsm.BeginReign:
		r.Env.Log.Warn("what replicas had received before does not count any more", "group", c.Group, "why", c.Why)
	case *fsm.MarkStranger:
		r.Env.Log.Info("a semi-sync replica has all that an unmanaged replica may have acknowledged", "group", c.Group, "stranger", g.Stranger.Hosts)
	case *fsm.SetShutdown:
		r.Env.Log.Info("a semi-sync replica has all that the primary's shutdown confirmed", "group", c.Group)
	case *fsm.SetHandsOff:
		r.Env.Log.Info("a server has left maintenance mode, because its time is over", "group", c.Group, "datasource", c.Address)
	case *fsm.SetReplica:
		r.Env.Log.Info("replica", "group", c.Group, "datasource", c.Address, "was", cmp.Or(c.From, "not in the semi-sync set"), "is", cmp.Or(c.To, "not in the semi-sync set"),
			"why", c.Why)
	case *fsm.AllowAlone:
		r.Env.Log.Info("the time allowed for asynchronous fallback is over, so commits wait for a replica again", "group", c.Group)
	case *fsm.WriteAlone:
		r.logChange(g, &c.Off)
	case *fsm.SetDegraded:
		if c.To == fsm.SemiSyncOff {
			r.Env.Log.Warn("the group is degraded: commits wait for no acknowledgement, and what is written may be lost with the primary",
				"group", c.Group, "why", c.Why)
			return
		}
		r.Env.Log.Info("semi-sync of a degraded group", "group", c.Group, "becomes", c.To,
			"degraded_for", time.Since(time.Unix(0, g.Degraded.Since)).Round(time.Millisecond), "why", c.Why)
	}
}

// nextChange returns the next change to a group's record, or nil.
func (r *Record) nextChange(state *fsm.State, g *fsm.HostGroup, departures map[string]departure, reach target) fsm.Command {
	if g.Rewind.Disturbs() || g.Rewind.Undecided() && g.Rewind.Holds() {
		return nil // R17, as during a switch
	}
	last := r.highestPositions.last(g.Primary()) // read before the heartbeats: compared with a newer mark, their position would seem to have fallen
	v := r.viewRecord(state, g)
	v.departures, v.target, v.uncopied = departures, reach, r.restarts.get(g).verdict.uncopied
	if c := v.degraded(); c != nil {
		c.Group, c.Version, c.By = g.Name, g.RecordVersion, "keeper "+r.Env.Name()
		if c.To == fsm.SemiSyncOff && g.MayWriteAlone() { // R29: the next leader cannot ask an absent replica
			return &fsm.WriteAlone{Off: *c, Received: r.WithConfirmed(g, r.Marks(g))}
		}
		return c
	}
	if g.OpenSwitch != "" {
		return nil // R17: the record is fixed during a switch
	}
	if c := r.runOut(g); c != nil {
		return c
	}
	if c := r.aloneRunOut(g); c != nil {
		return c
	}
	if c := v.strangerCovered(); c != nil {
		return c
	}
	if c := v.shutdownCovered(r.Env.Now()); c != nil {
		return c
	}
	if c := v.historyDeleted(last); c != nil && Storable(r.Env, c.Received...) != nil {
		return c
	}
	addresses := slices.Clone(g.Datasources)
	for _, r := range g.Recorded {
		if !slices.Contains(addresses, r.Address) {
			addresses = append(addresses, r.Address)
		}
	}
	for _, address := range addresses {
		from := g.Replica(address)
		to, why := v.replica(address)
		if to == from {
			continue
		}
		if to == fsm.ReplicaJoining && recordedElsewhere(state, g, address) {
			continue // another group still records this replica
		}
		c := &fsm.SetReplica{Group: g.Name, Address: address, From: from, To: to, Version: g.RecordVersion, Why: why}
		if to == "" { // R27: store the marks for the next leader
			marks := r.Marks(g)
			if v.emptied(address) { // R42
				marks = AddMark(marks, address, lasting(v.beats[v.primary].AgentHeartbeatRequest))
			}
			c.Received = Storable(r.Env, r.WithConfirmed(g, marks)...)
			if v.beats[address].Empty && len(c.Received) < len(marks) {
				continue // not every keeper is known to store marks yet
			}
		}
		return c
	}
	return nil
}

// recordedElsewhere reports whether another group records a server.
func recordedElsewhere(state *fsm.State, g *fsm.HostGroup, address string) bool {
	return slices.ContainsFunc(state.Groups(), func(o *fsm.HostGroup) bool { return o.Name != g.Name && o.Replica(address) != "" })
}

// wakeIfStuck wakes Lead when a heartbeat says that commits wait in vain.
func (r *Record) wakeIfStuck(beat api.AgentHeartbeatRequest) {
	if time.Duration(beat.SemiSync.WaitMS)*time.Millisecond < ackStuck {
		return
	}
	select {
	case r.due <- struct{}{}:
	default:
	}
}

// Observe takes an agent's heartbeat before it is answered. An error refuses the heartbeat.
func (r *Record) Observe(ctx context.Context, beat api.AgentHeartbeatRequest) error {
	r.wakeIfStuck(beat)
	state := r.Env.Store.State()
	if g, i := state.GroupOf(beat.Address); g != nil && !(g.Rewind.Disturbs() && beat.Address == g.Rewind.Address) {
		if i == g.Writable && !g.IsFrozen() {
			if err := r.noteStranger(ctx, state, g, beat); err != nil { // R28
				return err
			}
			if err := r.NoteShutdown(ctx, g, beat.ClosedLog); err != nil && ctx.Err() == nil { // R32; the next heartbeat repeats it
				r.Env.Log.Warn("the primary's shutdown cannot be recorded", "group", g.Name, "error", err)
			}
			r.checkRestart(ctx, g, beat) // R29
		}
		if g.IsMySQL() {
			beat.Received = WithoutReplicas(state, g, position.Read(beat.Received)).String()
			beat.HighWater = WithoutReplicas(state, g, position.Read(beat.HighWater)).String()
		}
		r.highestPositions.note(g, beat)
	}
	return nil
}
