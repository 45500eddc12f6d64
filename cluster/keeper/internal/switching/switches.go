package switching

import (
	"context"
	"sync"

	"github.com/zerokeeper/zero/cluster/keeper/feature"
	"github.com/zerokeeper/zero/cluster/keeper/internal/fleet"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/rpc"
	"github.com/zerokeeper/zero/transport/wait"
	"github.com/zerokeeper/zero/transport/wire"
)

// Switches opens switches, and drives each open switch while this keeper leads.
type Switches struct {
	Needs
	Survey Survey
	memory memory

	mu      sync.Mutex
	drivers *drivers // nil outside a term
}

// Survey judges a group's servers by their last heartbeats. It has no state, sends no order and proposes nothing.
type Survey struct {
	Env         *feature.Env
	Times       fleet.Timing
	Presence    Presence
	Connections Connections
	Voters      Voters
	Replicas    Replicas
}

// memory is what this keeper knows about switches beyond their records. Another leader does without it.
type memory struct {
	refusals refusals
	applying sync.Map // by switch: the candidate's progress while a failover waits for it
	accepted sync.Map // switches started with --accept-differences
	closing  sync.Map // switches started with --close-lock-holders
	stops    sync.Map // by server: the *api.StopVerdict on its announced stop
	turns    turns
}

// drivers are one term's drivers. The lock of Switches guards driving, and every call of running.Go.
type drivers struct {
	ctx     context.Context
	term    uint64
	driving map[string]bool // by switch
	running sync.WaitGroup
}

// New returns the component. It drives nothing before Lead runs.
func New(n Needs) *Switches {
	survey := Survey{Env: n.Env, Times: n.Times, Presence: n.Presence, Connections: n.Connections, Voters: n.Voters, Replicas: n.Replicas}
	return &Switches{Needs: n, Survey: survey}
}

// Handlers implements feature.Feature.
func (sw *Switches) Handlers() wire.Handlers {
	return wire.Handlers{
		api.ClusterDatasourcesSwitch: rpc.Handle(sw.ClusterDatasourcesSwitch, []string{"hostGroup", "fromIndex", "toIndex", "reason"}),
		api.SwitchStart:              rpc.Handle(sw.start, []string{"hostGroup", "toIndex", "reason"}),
		api.SwitchDryRun:             rpc.Handle(sw.dryRun, []string{"hostGroup", "toIndex", "reason"}),
		api.SwitchAbort:              rpc.Handle(sw.abort, []string{"id", "reason"}),
		api.SwitchAck:                rpc.Handle(sw.ack, []string{"id"}),
		api.GroupMaintenance:         rpc.Handle(sw.groupMaintenance, []string{"hostGroup", "on"}),
		api.BrakeSet:                 rpc.Handle(sw.brakeSet, []string{"on"}),
	}
}

// Lead implements feature.Feature. It returns when the detector and all drivers of the term have ended.
func (sw *Switches) Lead(ctx context.Context, term uint64) {
	all := &drivers{ctx: ctx, term: term, driving: map[string]bool{}}
	sw.mu.Lock()
	sw.drivers = all
	all.running.Go(func() { sw.detect(ctx, term) })
	all.running.Go(func() { sw.watchStops(ctx, term) })
	all.running.Go(func() { sw.keepArmed(ctx, term) })
	sw.mu.Unlock()

	sw.driveOpenSwitches(ctx)

	sw.mu.Lock()
	sw.drivers = nil
	sw.mu.Unlock()
	all.running.Wait()
}

// driveOpenSwitches gives every open switch a driver until the term ends. It finds switches that an earlier term or an
// abandoned request left behind.
func (sw *Switches) driveOpenSwitches(ctx context.Context) {
	for leading := true; leading; leading = wait.Sleep(ctx, sw.Waits.Sweep) {
		for _, g := range sw.Env.Store.State().Groups() {
			if g.OpenSwitch != "" && sw.startDriver(g.OpenSwitch) {
				sw.Env.Log.Info("taking over an open switch", "switch", g.OpenSwitch)
			}
		}
	}
}

// startDriver starts an open switch's driver. It returns false if the switch has a driver or Lead does not run. The next call of
// Lead finds an undriven switch in the state.
func (sw *Switches) startDriver(id string) bool {
	sw.mu.Lock()
	defer sw.mu.Unlock()
	all := sw.drivers
	if all == nil || all.driving[id] {
		return false
	}
	all.driving[id] = true
	all.running.Go(func() {
		sw.newDriver(all.term, id).drive(all.ctx)
		sw.mu.Lock()
		defer sw.mu.Unlock()
		delete(all.driving, id)
	})
	return true
}

func (sw *Switches) newDriver(term uint64, id string) *driver {
	d := &driver{Needs: sw.Needs, survey: sw.Survey, memory: &sw.memory, term: term, id: id}
	d.filters.Presence, d.survey.Presence = d.survey.Presence, &d.filters
	return d
}
