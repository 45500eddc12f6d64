package keeper

import (
	"slices"

	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
)

// A dead replica cannot confirm that it stopped acknowledging, but can leave the record while the primary lives (R20). The
// primary's agent must report the replica disconnected. Another member must have everything that the replica may have
// acknowledged.

// lostReplicas lists the leaving or unrecorded replicas whose agents are lost. The primary's agent watches their connections.
func lostReplicas(state *fsm.State, g *fsm.HostGroup) []api.Datasource {
	var list []api.Datasource
	addresses := slices.Concat(g.Datasources, g.ReplicaSet())
	slices.Sort(addresses)
	for _, address := range slices.Compact(addresses) {
		recorded := g.Replica(address)
		if a := state.Agent(address); a != nil && a.Status == fsm.StatusLost && address != g.Datasources[g.Writable] && (recorded == "" || recorded == fsm.ReplicaLeaving) {
			list = append(list, datasource(state, address))
		}
	}
	return list
}

// mayLeave reports whether a lost replica may start leaving: the primary lives, and another member has caught up.
func (v recordView) mayLeave(address string) bool {
	return v.lost[address] && v.holder(address, v.beats[v.primary].before) != ""
}

// hasLeft names a member that has everything a lost replica may have acknowledged. The result is empty until the primary's
// agent has acted on entry since and found the replica absent.
func (v recordView) hasLeft(address string, since uint64) string {
	p := v.beats[v.primary]
	upTo, absent := p.SemiSync.Absent[address]
	if !v.lost[address] || !absent || !v.acted(p, since) {
		return ""
	}
	return v.holder(address, upTo)
}

// holder names a member, other than lost, that receives from the primary, acknowledges, and has reached position.
func (v recordView) holder(lost, position string) string {
	p := v.beats[v.primary]
	want, err := parseGTIDs(position)
	if err != nil || !p.fresh || p.Dead || p.MySQL.Status != 1 || p.ReadOnly {
		return ""
	}
	for _, r := range v.group.Recorded {
		b := v.beats[r.Address]
		got, err := parseGTIDs(b.Received)
		if r.Address != lost && r.State == fsm.ReplicaMember && b.fresh && b.Receiving && b.Source == v.primary && b.SemiSync.Replica && err == nil && got.covers(want) {
			return r.Address
		}
	}
	return ""
}
