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
	case g.busy() != "" || g.Maintenance.Active(now) || now < notBefore(g.HostGroup, *v):
		return nil
	case awaitsFullRun(*v) && slices.ContainsFunc(g.replicas(), g.present):
		return w.propose(ctx, &fsm.StartVerify{Group: g.Name, Run: fsm.VerifyRun{By: v.Run.By, Auto: true, Servers: g.starts()}})
	case g.Settings.VerifyEvery == 0:
		return nil
	case scheduled && (now >= due(g.HostGroup, *v) || g.recoveredFromCrash(*v, now)) && slices.ContainsFunc(g.replicas(), g.present):
		return w.propose(ctx, &fsm.StartVerify{Group: g.Name, Run: fsm.VerifyRun{By: bySchedule, Auto: true, Servers: g.starts()}})
	}
	return w.afterRestarts(ctx, g)
}

// recoveredFromCrash reports whether MariaDB's crash recovery may have changed a server's rows since they were compared.
func (g group) recoveredFromCrash(v fsm.Verification, now int64) bool {
	return !g.IsMySQL() && (g.failedPrimaryIsBack(v, now) || g.primaryRestarted(v) || g.crashedServerIsBack(v, now))
}

// crashedServerIsBack reports whether a server runs again after a crash, and no run over all tables has included its new
// process. Recovery can apply old redo records a second time, on a replica too. A replica that lags far behind has to catch
// up first, because the run would leave it out.
func (g group) crashedServerIsBack(v fsm.Verification, now int64) bool {
	return slices.ContainsFunc(g.Datasources, func(address string) bool {
		beat, _ := g.agents.Beat(address)
		process := fsm.ServerStart{Address: address, Started: beat.Started}
		uncompared := !slices.Contains(v.Full.Servers, process) || v.Full.Missed(process) && now >= v.Full.Ended+delay(g.HostGroup)
		return beat.ServerCrashed && uncompared && g.present(address) && beat.LagMS < behindPatience.Milliseconds()
	})
}

// failedPrimaryIsBack reports whether a server that a failover replaced runs again, and awaits its comparison.
func (g group) failedPrimaryIsBack(v fsm.Verification, now int64) bool {
	return slices.ContainsFunc(g.starts(), func(s fsm.ServerStart) bool {
		justMissed := v.Full.Missed(s) && now < v.Full.Ended+delay(g.HostGroup)
		return fsm.Uncompared(g.state, s.Address) && g.present(s.Address) && !justMissed
	})
}

// primaryRestarted reports whether the primary has a new process, as after a power cut. Crash recovery may have changed
// its rows, as fsm.Uncompared explains.
func (g group) primaryRestarted(v fsm.Verification) bool {
	now := g.starts()[g.Writable]
	return now.Started != 0 && slices.ContainsFunc(v.Starts, func(s fsm.ServerStart) bool {
		return s.Address == now.Address && s.Started != now.Started
	})
}

// afterRestarts compares the tables without transactions when a server has a new process. That covers each clone and crash,
// also one that no agent saw. A group without such tables gets no run.
func (w *worker) afterRestarts(ctx context.Context, g group) error {
	v := &w.record
	restarted := slices.DeleteFunc(g.starts(), func(s fsm.ServerStart) bool {
		justMissed := v.Run.Missed(s) && w.env.Now().UnixNano() < v.Run.Ended+delay(g.HostGroup)
		return s.Started == 0 || slices.Contains(v.Starts, s) || justMissed || !g.present(s.Address)
	})
	alone := len(g.Datasources) == 1
	if len(restarted) == 0 || time.Now().Before(w.listAt) || !alone && !slices.ContainsFunc(g.replicas(), g.present) {
		return nil
	}
	if len(v.Nontransactional) == 0 || alone {
		listed, err := w.order(ctx, g, api.CompareRequest{Nontransactional: true})
		if err != nil || !listed.Done { // a lasting cause fails the scheduled run, which has a finding
			w.env.Log.Debug("the tables without transactions were not listed", "group", g.Name, "error", err, "obstacles", listed.Obstacles)
			w.listAt = time.Now().Add(listAgain)
			return nil
		}
		if v.Nontransactional = listed.Nontransactional; len(v.Nontransactional) == 0 || alone {
			noteStarts(v, g.HostGroup, restarted)
		}
		return w.save(ctx)
	}
	return w.propose(ctx, &fsm.StartVerify{Group: g.Name, Run: fsm.VerifyRun{By: bySchedule, Auto: true, Nontransactional: true, Servers: g.starts()}})
}
