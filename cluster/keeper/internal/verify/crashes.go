package verify

import (
	"slices"
	"time"

	"github.com/zerokeeper/zero/fsm"
)

// crashUncompared reports whether a MariaDB server has crashed, and no run over all tables has compared it since. Crash
// recovery can apply old redo records a second time, on a replica too.
func (g group) crashUncompared(v fsm.Verification, address string) bool {
	beat, _ := g.agents.Beat(address)
	recovered := beat.LastCrash
	if beat.ServerCrashed { // older agents send only this
		recovered = beat.Started
	}
	if recovered == 0 || g.IsMySQL() {
		return false
	}
	if compared, ok := comparedProcess(v.Full, address); ok {
		// The tests for the current process hold even if the host's clock was set back.
		return compared != beat.Started && (recovered == beat.Started || compared < recovered)
	}
	// The last run left the server out, but an earlier run or a rebuild may have followed the crash.
	at := time.Unix(recovered, 0).UnixNano()
	return v.Complete < at && !slices.ContainsFunc(v.Agreed, func(a fsm.Agreement) bool { return a.Address == address && a.At > at })
}

// comparedProcess returns the start time of the server's process that a run has compared, if any.
func comparedProcess(r fsm.VerifyRun, address string) (started int64, ok bool) {
	i := slices.IndexFunc(r.Servers, func(s fsm.ServerStart) bool { return s.Address == address })
	if i < 0 || r.Skips(address) {
		return 0, false
	}
	return r.Servers[i].Started, true
}

// recoveredFromCrash reports whether MariaDB's crash recovery may have changed a server's rows since they were compared.
func (g group) recoveredFromCrash(v fsm.Verification, now int64) bool {
	return !g.IsMySQL() && (g.failedPrimaryIsBack(v, now) || g.primaryRestarted(v) || g.crashedServerIsBack(v, now))
}

// crashedServerIsBack reports whether a server runs again after a crash, and awaits its comparison. A replica that lags far
// behind has to catch up first, because the run would leave it out.
func (g group) crashedServerIsBack(v fsm.Verification, now int64) bool {
	return slices.ContainsFunc(g.Datasources, func(address string) bool {
		beat, _ := g.agents.Beat(address)
		process := fsm.ServerStart{Address: address, Started: beat.Started}
		justMissed := v.Full.Missed(process) && now < v.Full.Ended+delay(g.HostGroup)
		return g.crashUncompared(v, address) && !justMissed && g.present(address) && beat.LagMS < behindPatience.Milliseconds()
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
