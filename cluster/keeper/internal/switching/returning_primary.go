package switching

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/zerokeeper/zero/cluster/keeper/internal/propose"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/wait"
)

// Until a failover's commit the old primary is a candidate, and the first server that is ready wins (R52).

// stepFunc is the work of one state of a switch.
type stepFunc = func(*driver, context.Context, *fsm.Switch) outcome

// unlessPrimaryReturns ends a step with a rollback as soon as the old primary can serve again.
func unlessPrimaryReturns(step stepFunc) stepFunc {
	return func(d *driver, ctx context.Context, s *fsm.Switch) outcome {
		if d.watched.IsZero() {
			d.watched = time.Now()
		}
		back := api.Errorf(api.PrimaryAlive, "%s is back with all that was acknowledged, before a replica was ready", s.FromAddress)
		ctx, end := context.WithCancelCause(ctx)
		var watch sync.WaitGroup
		defer watch.Wait()
		defer end(nil)
		watch.Go(func() {
			for !d.primaryReturned(s) {
				if !wait.Sleep(ctx, recheck) {
					return
				}
			}
			end(back)
		})
		out := step(d, ctx, s)
		if out.last() == fsm.StatePromoting {
			d.awaitComparison(ctx, s)
		}
		returned := context.Cause(ctx) == error(back) || d.primaryReturned(s)
		if !returned || d.aborted() != nil {
			return out
		}
		rollback := undo(fsm.StateRollingBack, back)
		rollback.Replicas = out.Replicas
		if out.to == fsm.StateRollingBack {
			rollback.Checks, rollback.Received = out.Checks, out.Received
		}
		return rollback
	}
}

// replacesLostPrimary reports whether a switch has no other reason than that the primary was gone.
func (d *driver) replacesLostPrimary(s *fsm.Switch) bool {
	gone := slices.ContainsFunc(s.Checks, func(c fsm.Check) bool { return c.Rule == ruleGone })
	return failover(s) && gone && !d.neverOpened(s)
}

// primaryReturned reports whether a heartbeat since the switch began to hold writes shows the old primary sound, and with all
// that its replicas have received (R29). A primary that somebody wants replaced counts only once the candidate has outlasted
// binlog_wait_time.
func (d *driver) primaryReturned(s *fsm.Switch) bool {
	if _, overdue := d.memory.applying.Load(s.ID); !overdue && !d.replacesLostPrimary(s) {
		return false
	}
	g, beat := d.Env.Store.State().Group(s.Group), d.Presence.Agent(s.FromAddress)
	runs := beat.Answers() && beat.Age <= time.Since(d.watched) && !beat.Dead && beat.Source == ""
	stalls := beat.HungMS > 0 || beat.StalledMS > 0 || beat.DiskHungMS > 0
	return g != nil && runs && !stalls && d.Replicas.Complete(g, beat.AgentHeartbeatRequest)
}

// comparisonWait covers a server's first second, in which its agent cannot read its position, and two heartbeats.
const comparisonWait = 2 * time.Second

// awaitComparison delays the commit while the old primary is past its crash recovery and not yet compared
// with its replicas. That recovery has committed its unacknowledged transactions, so replacing it now would cost a rebuild.
func (d *driver) awaitComparison(ctx context.Context, s *fsm.Switch) {
	ctx, cancel := context.WithTimeout(ctx, comparisonWait)
	defer cancel()
	uncompared := func() bool {
		g, beat := d.Env.Store.State().Group(s.Group), d.Presence.Agent(s.FromAddress)
		return g != nil && beat.Answers() && beat.Restart != nil && !beat.Empty && d.Replicas.Shortfall(g) == ""
	}
	for d.replacesLostPrimary(s) && uncompared() && wait.Sleep(ctx, recheck) {
	}
}

// coolsAfterReturn reports whether a failover needs AfterReturn. That field raises the feature level, so it is set only where it matters.
func (v Survey) coolsAfterReturn(state *fsm.State, g *fsm.HostGroup) bool {
	last := state.Switch(g.LastSwitch)
	returned := last != nil && api.Code(last.Code) == api.PrimaryAlive
	return returned && g.CooldownLeft(v.Env.Now().UnixNano()) > 0 && propose.Supported(v.Env, &fsm.RequestSwitch{AfterReturn: true})
}
