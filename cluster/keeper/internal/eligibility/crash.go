package eligibility

import (
	"slices"
	"time"

	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
)

// CrashUncompared reports whether a MariaDB server has crashed, and no run over all tables has compared it since. Crash
// recovery can apply old redo records a second time, on a replica too.
// It is false without verify_every, because no comparison would end it.
func CrashUncompared(v fsm.Verification, address string, beat *api.AgentHeartbeatRequest) bool {
	recovered := beat.LastCrash
	if beat.ServerCrashed { // older agents send only this
		recovered = beat.Started
	}
	if recovered == 0 || beat.Flavor == api.FlavorMySQL || v.Scheduled == 0 {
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
