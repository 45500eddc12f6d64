package switching

import (
	"context"
	"slices"
	"time"

	"github.com/zerokeeper/zero/cluster/keeper/internal/propose"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/wait"
)

// keepArmed records the facts that let automatic failover go on without an operator, until the term ends.
func (sw *Switches) keepArmed(ctx context.Context, term uint64) {
	for wait.Tick(ctx, max(sw.Times.HeartbeatInterval/8, time.Millisecond)) {
		state := sw.Env.Store.State()
		for _, g := range state.Groups() {
			sw.recordWhole(ctx, term, state, g)
			sw.recordStop(ctx, term, state, g)
		}
	}
}

// recordWhole ends the block after a failover that lost nothing, once all servers are back.
func (sw *Switches) recordWhole(ctx context.Context, term uint64, state *fsm.State, g *fsm.HostGroup) {
	awaited := g.Rearm.Switch != "" && !g.Rearm.Whole
	settled := g.OpenSwitch == "" && g.Open() && !g.Degraded.On()
	if !awaited || !settled || len(sw.Survey.NotBack(state, g)) > 0 {
		return
	}
	switch err := propose.InTerm(ctx, sw.Env, term, &fsm.MarkWhole{Group: g.Name, Switch: g.Rearm.Switch}); {
	case err == nil:
		sw.Env.Log.Info("all servers are back after the failover", "group", g.Name, "switch", g.Rearm.Switch)
	case ctx.Err() == nil:
		sw.Env.Log.Warn("the end of the failover's block cannot be recorded yet", "group", g.Name, "error", err)
	}
}

// NotBack lists the servers that keep a group from being whole. Lag and a comparison of rows do not count: they can last
// for hours, and the next failover weighs them when it chooses its candidate.
func (v Survey) NotBack(state *fsm.State, g *fsm.HostGroup) []string {
	primary := g.Primary()
	return slices.DeleteFunc(slices.Clone(g.Datasources), func(address string) bool {
		beat := v.Presence.Agent(address)
		follows := beat.Answers() && beat.Unfit == "" && beat.Source == primary && beat.Receiving
		switch {
		case address == primary:
			return beat.Answers() && beat.Open(g)
		case state.Neighbour(g, address):
			return follows
		case state.Apart(g, address) != "": // no failover needs it
			return true
		}
		return follows && g.Replica(address) == fsm.ReplicaMember
	})
}

// recordStop keeps the primary's announcement of a clean stop for the next leader. It never raises the feature level,
// because a reboot must leave the keepers' rollback to the previous release possible.
func (sw *Switches) recordStop(ctx context.Context, term uint64, state *fsm.State, g *fsm.HostGroup) {
	change := &fsm.SetStopping{Group: g.Name}
	if sw.Survey.announcedStop(g) {
		change.Address = g.Primary()
	}
	if change.Address == g.Stopping {
		return
	}
	if level, _ := fsm.Needs(fsm.Header{}, change); level > state.FeatureLevel() {
		return
	}
	if err := propose.InTerm(ctx, sw.Env, term, change); err != nil && ctx.Err() == nil {
		sw.Env.Log.Warn("the primary's announced stop cannot be recorded yet", "group", g.Name, "error", err)
	}
}

// announcedStop reports whether the last word of the primary's agent, to this leader or an earlier one, announced a stop.
// An old heartbeat counts, because a reboot also stops the agent.
func (v Survey) announcedStop(g *fsm.HostGroup) bool {
	primary := g.Primary()
	if beat := v.Presence.Agent(primary); beat.Heard {
		return beat.Stopping != ""
	}
	return g.Stopping == primary
}
