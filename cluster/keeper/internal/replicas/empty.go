package replicas

import (
	"slices"

	"github.com/zerokeeper/zero/fsm"
)

// A replica that has lost its data cannot say what it acknowledged, so it refuses every lossless failover while it is recorded
// (R42). It cannot wait for another member to take over either, because there may be none until it is cloned. So it leaves
// while the primary runs, with the primary's position as its mark (R27).

// emptied reports whether a replica has lost its data, or may have: a new agent reports before its server has started.
func (v recordView) emptied(address string) bool {
	b := v.beats[address]
	return b.Empty || b.Dead && b.Forgot && !b.HostCrashed
}

// primaryCovers reports whether the primary's heartbeat shows all that a leaving, emptied replica has acknowledged. It must
// be of an admitted process (R29), and newer than the entry that made the replica leave.
func (v recordView) primaryCovers(r fsm.Recorded) bool {
	p := v.beats[v.primary]
	admitted := p.Restart == nil && !v.group.Shortfall.Holds() && p.Committed == v.group.Committed
	return p.Answers() && admitted && p.ReplicaVersion >= r.Index && lasting(p.AgentHeartbeatRequest).Err() == nil
}

// orphaned reports whether the primary is empty and no member can replace it, as under keepers that have lost their state.
func (v recordView) orphaned() bool {
	return v.beats[v.primary].Empty && !slices.ContainsFunc(v.group.Recorded, func(r fsm.Recorded) bool { return r.State == fsm.ReplicaMember })
}
