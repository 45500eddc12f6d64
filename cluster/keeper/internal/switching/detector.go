package switching

import (
	"context"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/zerokeeper/zero/cluster/keeper/feature"
	"github.com/zerokeeper/zero/cluster/keeper/internal/propose"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/wait"
)

// Bounds of the detector's backoff between failover requests for one group.
const (
	detectPauseMin = time.Second
	detectPauseMax = 30 * time.Second
)

// attempt is the detector's backoff for one group.
type attempt struct {
	next  time.Time
	pause time.Duration
	code  api.Code // of the last refusal
}

// levelOf notes a refusal, and returns its log level: first for a new reason, and debug for a repeated one.
func levelOf(tried map[string]attempt, group string, refusal error, first hclog.Level) hclog.Level {
	last := tried[group]
	was := last.code
	last.code, _ = api.CodeOf(refusal)
	tried[group] = last
	if last.code == was {
		return hclog.Debug
	}
	return first
}

// detect requests a failover when the primary of a group with auto_failover is gone.
func (sw *Switches) detect(ctx context.Context, term uint64) {
	interval := max(sw.Times.HeartbeatInterval/8, time.Millisecond)
	round, paused := feature.Rounds{Interval: interval}, false
	tried := map[string]attempt{}
	for wait.Tick(ctx, interval) {
		// A paused keeper heard nothing, and must not mistake that for silence.
		if paused = round.Late(time.Now()) || paused; paused && !sw.Env.Resume(ctx) {
			continue
		}
		paused = false
		state := sw.Env.Store.State()
		for _, g := range state.Groups() {
			sw.watchPrimary(ctx, term, state, g, tried)
		}
	}
}

// watchPrimary requests a failover of one group if its primary is gone.
func (sw *Switches) watchPrimary(ctx context.Context, term uint64, state *fsm.State, g *fsm.HostGroup, tried map[string]attempt) {
	planned := inItsWay(state, g)
	if !g.Settings.AutoFailover || !g.Settings.EnableSwitch || planned == nil && !replaceable(state, g) {
		return
	}
	if state.Agent(g.Primary()) == nil {
		return // nothing can fence the primary; status reports it as unfenceable
	}
	if sw.Presence.Agent(g.Primary()).Empty && len(g.Recorded) == 0 {
		return // as in every new group; status reports the primary as empty
	}
	gone, why := sw.Survey.evidenceOf(state, g).gone()
	if !gone {
		sw.memory.refusals.alive(g.Name)
		delete(tried, g.Name)
		return
	}
	if err := sw.Survey.AwaitsPrimary(g); err != nil && planned == nil { // R36
		sw.Env.Log.Log(levelOf(tried, g.Name, err, hclog.Warn), "the primary is gone, and the group waits for it", "group", g.Name, "why", err)
		return
	}
	last := tried[g.Name]
	if time.Now().Before(last.next) {
		return
	}
	last.pause = wait.Backoff{Min: detectPauseMin, Max: detectPauseMax}.After(last.pause)
	last.next = time.Now().Add(last.pause)
	tried[g.Name] = last
	log := sw.Env.Log.With("group", g.Name, "primary", g.Primary(), "why", why)
	if planned != nil {
		log.Warn("the primary is gone: a planned switch gives way", "switch", planned.ID)
		if err := propose.InTerm(ctx, sw.Env, term, &fsm.AbortSwitch{ID: planned.ID, Reason: "the primary is gone: " + why}); err != nil && ctx.Err() == nil {
			log.Warn("the planned switch goes on", "switch", planned.ID, "error", err)
		}
		delete(tried, g.Name) // the failover is due right after the rollback
		return
	}
	to, err := sw.Survey.provisional(g, false)
	if err != nil {
		log.Log(levelOf(tried, g.Name, err, hclog.Error), "the primary is gone, and there is nobody to take its place", "error", err)
		sw.memory.refusals.note(state, sw.Env.Now(), &fsm.RequestSwitch{Group: g.Name, Kind: fsm.KindFailover, RequestedBy: "detector", Reason: why}, err)
		return
	}
	request := &fsm.RequestSwitch{Group: g.Name, From: g.Writable, To: to, Any: true, Kind: fsm.KindFailover, Reason: why, RequestedBy: "detector"}
	request.CleanStop, request.AfterReturn = sw.Survey.stopsCleanly(g), sw.Survey.coolsAfterReturn(state, g)
	result, err := feature.Refused(sw.Env.Store.ProposeInTerm(ctx, term, fsm.Header{}, request))
	if err != nil {
		sw.memory.refusals.note(state, sw.Env.Now(), request, err)
		if ctx.Err() == nil {
			log.Log(levelOf(tried, g.Name, err, hclog.Warn), "the primary is gone, and a failover was refused", "error", err)
		}
		return
	}
	log.Warn("the primary is gone: failing over", "switch", string(result.Data))
	sw.startDriver(string(result.Data))
}

// inItsWay returns the open planned switch that would wait for a dead primary and so delay a failover, or nil. From
// fencing on, the planned switch itself replaces the primary, which a demotion or promotion never does.
func inItsWay(state *fsm.State, g *fsm.HostGroup) *fsm.Switch {
	s := state.Switch(g.OpenSwitch)
	if s == nil || failover(s) || s.Abort != "" {
		return nil
	}
	switch s.State {
	case fsm.StateRequested, fsm.StatePreflight, fsm.StateVoting, fsm.StateStopping:
		return s
	case fsm.StateFencing, fsm.StateCatchingUp:
		if s.ChangesRole() {
			return s
		}
	}
	return nil
}

// replaceable reports whether a failover may start. The group must be idle, and neither frozen nor held by a rewind.
// Otherwise its open switch must have committed (R23).
func replaceable(state *fsm.State, g *fsm.HostGroup) bool {
	if g.OpenSwitch == "" {
		return !g.IsFrozen() && !g.Rewind.Holds()
	}
	s := state.Switch(g.OpenSwitch)
	return s != nil && s.Committed()
}
