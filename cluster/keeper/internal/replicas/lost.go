package replicas

import (
	"github.com/zerokeeper/zero/cluster/keeper/internal/position"
	"github.com/zerokeeper/zero/fsm"
)

// A dead replica cannot confirm that it stopped acknowledging, but can leave the record while the primary lives (R20). The
// primary's agent must report the replica disconnected. Another member must have everything that the replica may have
// acknowledged. A replica with a full disk leaves in the same way, because its receiver may wait for room and never stop.

// whyLost says why a replica could not answer in a failover, or returns "".
func (v recordView) whyLost(address string) string {
	if v.lost[address] {
		return "its agent is lost"
	}
	return v.beats[address].DiskFault()
}

// diskAllows reports whether a replica's disk lets it join. If commits wait in vain, any acknowledgement is better than none.
func (v recordView) diskAllows(address string) bool {
	return v.beats[address].DiskFault() == "" || v.stuck() != ""
}

// mayLeave reports whether a lost replica may start leaving: the primary lives, and another member has caught up.
func (v recordView) mayLeave(address string) bool {
	return v.whyLost(address) != "" && (v.lost[address] || v.stuck() == "") && v.memberWith(address, v.beats[v.primary].PositionBefore) != ""
}

// hasLeft names a member that has everything a lost replica may have acknowledged. The result is empty until the primary's
// agent has acted on entry since and found the replica absent.
func (v recordView) hasLeft(address string, since uint64) string {
	p := v.beats[v.primary]
	upTo, absent := p.SemiSync.Absent[address]
	if v.whyLost(address) == "" || !absent || !v.acted(p, since) {
		return ""
	}
	return v.memberWith(address, upTo)
}

// memberWith names a member, other than lost, that receives from the primary, acknowledges, and has reached upTo.
func (v recordView) memberWith(lost, upTo string) string {
	p := v.beats[v.primary]
	want := position.Required(upTo)
	if p.Dead || !p.Answers() || !p.Open(v.group) {
		return ""
	}
	for _, r := range v.group.Recorded {
		if r.Address != lost && v.acknowledges(r) && v.beats[r.Address].DiskFault() == "" && position.Required(v.beats[r.Address].Received).Covers(want) {
			return r.Address
		}
	}
	return ""
}

// acknowledges reports whether a replica is a member that receives from the primary and acknowledges.
func (v recordView) acknowledges(r fsm.Recorded) bool {
	b := v.beats[r.Address]
	return r.State == fsm.ReplicaMember && b.Fresh() && b.Receiving && b.Source == v.primary && b.SemiSync.Replica
}
