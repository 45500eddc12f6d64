package verify

import (
	"slices"

	"github.com/zerokeeper/zero/cluster/keeper/internal/eligibility"
	"github.com/zerokeeper/zero/fsm"
)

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
		return eligibility.CrashUncompared(v, address, &beat) && !justMissed && g.present(address) && beat.LagMS < behindPatience.Milliseconds()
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
