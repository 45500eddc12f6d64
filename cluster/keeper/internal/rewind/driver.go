package rewind

import (
	"context"
	"sync"
	"time"

	"github.com/zerokeeper/zero/cluster/keeper/feature"
	"github.com/zerokeeper/zero/cluster/keeper/internal/display"
	"github.com/zerokeeper/zero/cluster/keeper/internal/fleet"
	"github.com/zerokeeper/zero/cluster/keeper/internal/propose"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/faultpoint"
	"github.com/zerokeeper/zero/transport/wait"
)

// Needs is what this package takes from the keeper and the fleet.
type Needs struct {
	Env         *feature.Env
	Times       fleet.Timing
	Presence    *fleet.Presence
	Connections *fleet.Connections
	Voters      *fleet.Voters
	Leases      *fleet.Leases
	Sites       Sites
}

// Driver serves the requests about rewinds, and drives them.
type Driver struct {
	Needs
	// Silence is how long writes wait for a silent agent before the rewind is undone. It outlasts a restart of the agent.
	Silence time.Duration

	driven sync.Map // the names of the groups for which drive runs
	waits  sync.Map // by group: what its last round waited for
}

// New returns the Driver.
func New(needs Needs) *Driver { return &Driver{Needs: needs, Silence: 15 * time.Second} }

// Lead runs drive for each group that has work.
func (d *Driver) Lead(ctx context.Context, term uint64) {
	var drivers sync.WaitGroup
	defer drivers.Wait()
	for wait.Tick(ctx, d.pause()) {
		for _, g := range d.Env.Store.State().Groups() {
			if !g.Rewind.IsOpen() && len(d.strays(g)) == 0 {
				continue
			}
			if _, driven := d.driven.LoadOrStore(g.Name, true); !driven {
				drivers.Go(func() {
					defer d.driven.Delete(g.Name)
					d.drive(ctx, term, g.Name)
				})
			}
		}
	}
}

// pause is the time between two rounds.
func (d *Driver) pause() time.Duration { return max(d.Times.HeartbeatInterval/4, time.Millisecond) }

// drive runs rounds until the group's rewind is over, or the term ends.
func (d *Driver) drive(ctx context.Context, term uint64, group string) {
	defer d.waits.Delete(group)
	var last fsm.Rewind
	var seen memory
	var phase string
	for entered := time.Now(); ctx.Err() == nil; {
		state := d.Env.Store.State()
		g := state.Group(group)
		if g == nil {
			return
		}
		d.cancelStrays(ctx, g)
		if !g.Rewind.IsOpen() {
			return
		}
		if g.Rewind.ID != last.ID || g.Rewind.State != last.State {
			last, entered, seen = g.Rewind, time.Now(), memory{}
			d.waits.Delete(group)
			faultpoint.Reach("keeper/rewind/" + last.State)
		}
		if now := d.report(g.Rewind).Phase; last.State == fsm.RewindArchiving && now != "" && now != phase {
			phase, entered = now, time.Now() // the agent's upload advances
		}
		out := round{Driver: d, state: state, group: g, rewind: g.Rewind, age: time.Since(entered), memory: &seen}.run(ctx)
		if out.To != "" {
			err := d.advance(ctx, term, g, out.AdvanceRewind)
			if err == nil {
				continue
			}
			out.waits = "the step to " + out.To + " is not recorded: " + display.Line(err) // R9: the record decides the next round
		}
		d.waits.Store(group, out.waits)
		wait.Sleep(ctx, d.pause())
	}
}

func (d *Driver) advance(ctx context.Context, term uint64, g *fsm.HostGroup, step fsm.AdvanceRewind) error {
	ctx, cancel := context.WithTimeout(ctx, d.Times.CallTimeout)
	defer cancel()
	step.Group, step.ID, step.From = g.Name, g.Rewind.ID, g.Rewind.State
	if err := propose.InTerm(ctx, d.Env, term, &step); err != nil {
		return err
	}
	if log := d.Env.Log.With("group", g.Name, "rewind", step.ID, "from", step.From, "to", step.To); step.Error != "" {
		log.Warn("a "+g.Rewind.Target.Noun()+" is undone", "reason", step.Error)
	} else {
		log.Info(g.Rewind.Target.Noun() + " step")
	}
	return nil
}

// stray is a rewind that an agent still runs, although the keepers have ended it or are undoing it.
type stray struct{ address, id string }

func wanted(g *fsm.HostGroup, id string) bool {
	return id == g.Rewind.ID && g.Rewind.IsOpen() && g.Rewind.State != fsm.RewindUndoing
}

func (d *Driver) strays(g *fsm.HostGroup) (list []stray) {
	for _, address := range g.Datasources {
		beat := d.Presence.Agent(address)
		for _, t := range beat.Tasks.Reports {
			if beat.Fresh() && t.Kind == api.TaskRewind && t.State == api.TaskRunning && !wanted(g, t.ID) {
				list = append(list, stray{address, t.ID})
			}
		}
	}
	return list
}

// cancelStrays makes agents bring their old data back. It judges by a proven state, because a deposed leader must not cancel
// its successor's rewind (R1). The next round repeats an order that fails.
func (d *Driver) cancelStrays(ctx context.Context, g *fsm.HostGroup) {
	seen := d.strays(g)
	if len(seen) == 0 {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, d.Times.CallTimeout)
	defer cancel()
	state, err := d.Env.Store.Linearizable(ctx)
	if err != nil {
		return
	}
	if g = state.Group(g.Name); g == nil {
		return
	}
	for _, s := range seen {
		if wanted(g, s.id) {
			continue
		}
		order := api.RewindOrder{ID: s.id, HostGroup: g.Name, Stamp: fleet.StampOf(state, g)}
		if err := d.Connections.OrderAgent(ctx, s.address, api.RewindCancel, nil, order, nil); err != nil {
			d.Env.Log.Debug("an agent has not taken the cancellation of an in-place PITR", "datasource", s.address, "rewind", s.id, "error", err)
		}
	}
}
