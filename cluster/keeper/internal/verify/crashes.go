package verify

import (
	"slices"
	"time"

	"github.com/zerokeeper/zero/cluster/keeper/internal/eligibility"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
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
		return eligibility.CrashNotFullyCompared(v, address, &beat) && !justMissed && g.present(address) && beat.LagMS < behindPatience.Milliseconds()
	})
}

// failedPrimaryIsBack reports whether a server that a failover replaced runs again, and awaits its comparison.
func (g group) failedPrimaryIsBack(v fsm.Verification, now int64) bool {
	return slices.ContainsFunc(g.starts(), func(s fsm.ServerStart) bool {
		justMissed := v.Full.Missed(s) && now < v.Full.Ended+delay(g.HostGroup)
		return fsm.NotFullyCompared(g.state, s.Address) && g.present(s.Address) && !justMissed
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

// crashedPrimary names the primary if the open run is the comparison after its crash, or returns "".
func (g group) crashedPrimary(v fsm.Verification) string {
	beat, _ := g.agents.Beat(g.Primary())
	if eligibility.CrashNotFullyCompared(v, g.Primary(), &beat) || v.Run.Nontransactional && beat.ServerCrashed && g.primaryRestarted(v) {
		return g.Primary()
	}
	return ""
}

// awaitingPass returns the servers whose recently written tables can be compared now, and have not been since their crash.
func (g group) awaitingPass(v fsm.Verification) (list []fsm.ServerStart) {
	if !g.comparesRecent(g.Primary()) || !slices.ContainsFunc(g.replicas(), g.present) {
		return nil
	}
	for _, address := range g.Datasources {
		beat, _ := g.agents.Beat(address)
		waits := fsm.Uncompared(g.state, address) || eligibility.CrashUncompared(v, address, &beat)
		ready := g.present(address) && beat.Tasks.CanCompareRecent && beat.LagMS < behindPatience.Milliseconds()
		if waits && ready && !v.Disputed(g.Primary(), address) {
			list = append(list, fsm.ServerStart{Address: address, Started: beat.Started})
		}
	}
	return list
}

func (g group) comparesRecent(address string) bool {
	beat, _ := g.agents.Beat(address)
	return beat.Tasks.CanCompareRecent
}

// uncheckedCrashes tells a server's agent which of its crashes a pass must cover.
func (g group) uncheckedCrashes(v fsm.Verification, address string, now time.Time) api.RecentTablesRequest {
	checked := v.RecentCheckOf(address).At
	if has(v.Full.Servers, address) && !v.Full.Skips(address) {
		checked = max(checked, v.Full.Started)
	}
	for _, a := range v.Agreed {
		if a.Address == address {
			checked = max(checked, a.At)
		}
	}
	beat, _ := g.agents.Beat(address)
	request := api.RecentTablesRequest{After: time.Unix(0, checked).Unix(), Crashed: eligibility.CrashUncompared(v, address, &beat)}
	if failovers := fsm.UncomparedFailovers(g.state, address); len(failovers) > 0 {
		request.FailedAgoMS = max(1, now.Sub(time.Unix(0, slices.Min(failovers))).Milliseconds())
	}
	return request
}
