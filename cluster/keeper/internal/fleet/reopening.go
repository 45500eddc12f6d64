package fleet

import (
	"cmp"
	"time"

	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
)

// This file has what a proxy's grant says about a gap: which work waits for the next lease, and when that lease comes.

// longestGap is how long after its last heartbeat a proxy keeps locks and writes on the primary. It is well below the 15 s
// for which an agent lets a statement block read_only=1 (R43).
const longestGap = 10 * time.Second

// pause returns how long work may outlive a proxy's lease, and whether running writes may (R12d). They may not where the agent
// kills a server whose read_only=1 is pending at the end of its lease.
func (s *Server) pause(g *fsm.HostGroup) (milliseconds int64, writes bool) {
	beat := s.fleet.Presence.Agent(g.Primary())
	lossless := cmp.Or(g.Settings.Policy, fsm.PolicyLossless) == fsm.PolicyLossless && !g.Degraded.On() && len(g.Datasources) > 1
	commitsWait := beat.SemiSync.Managed && (beat.SemiSync.Source || !beat.SemiSync.Known)
	return max(longestGap-s.times.Lease, time.Second).Milliseconds(), beat.KnowsFencing && lossless && commitsWait
}

// awaitsWritable reports whether a proxy without a lease must wait for the primary to become writable. After a gap or a
// rolled-back failover, the primary is read-only until its agent has a lease again (R4). A proxy that opened earlier would give
// clients error 1290 instead of holding their writes. A proxy with a lease never waits: its primary is still writable.
//
// Where the agent cannot say, the proxy's own probe decides. So a silent agent delays the writes to a writable server for one
// lease at most.
func (s *Server) awaitsWritable(state *fsm.State, g *fsm.HostGroup, proxy *fsm.Proxy, probe api.Probe) bool {
	primary := g.Primary()
	if state.Agent(primary) == nil || !g.Site.Writes() {
		return false
	}
	beat := s.fleet.Presence.Agent(primary)
	if !beat.Silent && (beat.shut || beat.Fencing || !beat.Heard) {
		return true
	}
	if !beat.KnowsFencing {
		return false
	}
	refuses := probe.Address == primary && (probe.Failures > 0 || probe.ReadOnly)
	if mayHaveFenced := beat.Age > s.times.Lease/2 || beat.delayed; mayHaveFenced {
		return refuses || time.Since(s.fleet.Presence.Proxy(proxy).LeaselessSince[g.Name]) < s.times.Lease
	}
	return beat.Dead || !beat.Answers() && refuses
}
