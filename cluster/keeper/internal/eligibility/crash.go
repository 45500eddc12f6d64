package eligibility

import (
	"slices"
	"time"

	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
)

// CrashUncompared is CrashNotFullyCompared, but ends as soon as the server's recently written tables are found equal.
func CrashUncompared(v fsm.Verification, address string, beat *api.AgentHeartbeatRequest) bool {
	return CrashNotFullyCompared(v, address, beat) && crashedAfter(v.RecentCheckOf(address).Server.Started, beat)
}

// CrashNotFullyCompared reports whether a MariaDB server has crashed, and no run over all tables has compared it since. Crash
// recovery can apply old redo records a second time, on a replica too.
// It is false without verify_every, because no comparison would end it.
func CrashNotFullyCompared(v fsm.Verification, address string, beat *api.AgentHeartbeatRequest) bool {
	recovered := recoveredProcess(beat)
	if recovered == 0 || beat.Flavor == api.FlavorMySQL || v.Scheduled == 0 {
		return false
	}
	if compared, ok := comparedProcess(v.Full, address); ok {
		return crashedAfter(compared, beat)
	}
	// The last run left the server out, but an earlier run or a rebuild may have followed the crash.
	at := time.Unix(recovered, 0).UnixNano()
	return v.Complete < at && !slices.ContainsFunc(v.Agreed, func(a fsm.Agreement) bool { return a.Address == address && a.At > at })
}

// recoveredProcess returns the start time of the server's first process after its last crash, or 0.
func recoveredProcess(beat *api.AgentHeartbeatRequest) int64 {
	if beat.ServerCrashed { // older agents send only this
		return beat.Started
	}
	return beat.LastCrash
}

// crashedAfter reports whether the last crash followed the start of a process, which is 0 for none. The tests for the current
// process hold even if the host's clock was set back.
func crashedAfter(process int64, beat *api.AgentHeartbeatRequest) bool {
	recovered := recoveredProcess(beat)
	return process == 0 || process != beat.Started && (recovered == beat.Started || process < recovered)
}

// comparedProcess returns the start time of the server's process that a run has compared, if any.
func comparedProcess(r fsm.VerifyRun, address string) (started int64, ok bool) {
	i := slices.IndexFunc(r.Servers, func(s fsm.ServerStart) bool { return s.Address == address })
	if i < 0 || r.Skips(address) {
		return 0, false
	}
	return r.Servers[i].Started, true
}
