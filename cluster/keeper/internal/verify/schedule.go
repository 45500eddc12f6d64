package verify

import (
	"context"
	"slices"
	"time"

	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
)

const (
	// longestDelay comes before a schedule's first run, so that an installation can end. It also follows a run that went wrong.
	longestDelay = time.Hour
	listAgain    = time.Minute     // after the tables could not be listed
	listEvery    = time.Hour       // the list reads every table's definition
	resultStays  = 3 * time.Second // so that zeroctl sees the end of its run before the next begins
	bySchedule   = "verify_every"
)

func delay(g *fsm.HostGroup) int64 { return min(g.Settings.VerifyEvery, int64(longestDelay)) }

// notBefore returns the earliest start of an automatic run.
func notBefore(g *fsm.HostGroup, v fsm.Verification) int64 {
	if r := v.Run; r.Auto && r.State != fsm.TaskDone {
		return r.Ended + delay(g)
	}
	return v.Run.Ended + min(delay(g), int64(resultStays))
}

// due returns the start of the next scheduled run.
func due(g *fsm.HostGroup, v fsm.Verification) int64 {
	at := max(v.Scheduled+delay(g), notBefore(g, v))
	if v.Attempted != 0 {
		at = max(at, v.Attempted+g.Settings.VerifyEvery)
	}
	return at
}

// schedule starts the automatic run that is due, if any.
func (w *worker) schedule(ctx context.Context, g group) error {
	v, now := &w.record, w.env.Now().UnixNano()
	switch scheduled := g.Settings.VerifyEvery > 0 && len(g.Datasources) > 1; {
	case scheduled && v.Scheduled == 0:
		v.Scheduled = now
		return w.save(ctx)
	case !scheduled && v.Scheduled != 0:
		v.Scheduled, v.Failure = 0, ""
		return w.save(ctx)
	case g.busy() != "" || g.Maintenance.Active(now):
		return nil
	case scheduled && (w.firstPassDue(g, now) || g.regainedReplica(v.Run)):
		return w.startScheduled(ctx, g)
	case now < notBefore(g.HostGroup, *v):
		return nil
	case awaitsFullRun(*v) && slices.ContainsFunc(g.replicas(), g.present):
		return w.propose(ctx, &fsm.StartVerify{Group: g.Name, Run: fsm.VerifyRun{By: v.Run.By, Auto: true, Servers: g.starts()}})
	case g.Settings.VerifyEvery == 0:
		return nil
	case scheduled && (now >= due(g.HostGroup, *v) || g.recoveredFromCrash(*v, now)) && slices.ContainsFunc(g.replicas(), g.present):
		return w.startScheduled(ctx, g)
	}
	return w.afterRestarts(ctx, g)
}

// regainedReplica reports whether an automatic run has failed without a replica that was since rebuilt or restarted.
func (g group) regainedReplica(r fsm.VerifyRun) bool {
	if !r.Auto || !r.Whole() || r.State != fsm.TaskFailed {
		return false
	}
	return slices.ContainsFunc(g.starts(), func(s fsm.ServerStart) bool {
		return r.Skips(s.Address) && !r.Missed(s) && slices.Contains(g.replicas(), s.Address) && g.present(s.Address)
	})
}

func (w *worker) startScheduled(ctx context.Context, g group) error {
	return w.propose(ctx, &fsm.StartVerify{Group: g.Name, Run: fsm.VerifyRun{By: bySchedule, Auto: true, Servers: g.starts()}})
}

// afterRestarts compares the tables without transactions when a server has a new process. That covers each clone and crash,
// also one that no agent saw. A group without such tables gets no run. Between restarts it only keeps their list current.
func (w *worker) afterRestarts(ctx context.Context, g group) error {
	v := &w.record
	restarted := slices.DeleteFunc(g.starts(), func(s fsm.ServerStart) bool {
		justMissed := v.Run.Missed(s) && w.env.Now().UnixNano() < v.Run.Ended+delay(g.HostGroup)
		return s.Started == 0 || slices.Contains(v.Starts, s) || justMissed || !g.present(s.Address)
	})
	alone := len(g.Datasources) == 1
	if len(restarted) == 0 && time.Since(w.listed) < listEvery || time.Now().Before(w.listAt) || !alone && !slices.ContainsFunc(g.replicas(), g.present) {
		return nil
	}
	if len(v.Nontransactional) == 0 || alone || len(restarted) == 0 {
		w.listed = time.Now()
		listed, err := w.order(ctx, g, api.CompareRequest{Nontransactional: true})
		if err != nil || !listed.Done { // a lasting cause fails the scheduled run, which has a finding
			w.env.Log.Debug("the tables without transactions were not listed", "group", g.Name, "error", err, "obstacles", listed.Obstacles)
			w.listAt = time.Now().Add(listAgain)
			return nil
		}
		if len(restarted) == 0 && slices.Equal(v.Nontransactional, listed.Nontransactional) {
			return nil
		}
		if v.Nontransactional = listed.Nontransactional; len(v.Nontransactional) == 0 || alone {
			noteStarts(v, g.HostGroup, restarted)
		}
		return w.save(ctx)
	}
	return w.propose(ctx, &fsm.StartVerify{Group: g.Name, Run: fsm.VerifyRun{By: bySchedule, Auto: true, Nontransactional: true, Servers: g.starts()}})
}
