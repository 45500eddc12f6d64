package health

import (
	"slices"

	"github.com/zerokeeper/zero/cluster/keeper/internal/fleet"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/finding"
)

// currentMS is the lag up to which a replica must have the primary's old prepared XA transactions.
const currentMS = 1000

// checkXA reports the prepared XA transactions that only the primary has. checkFit reports those of a replica.
func (r *Reporter) checkXA(g *fsm.HostGroup, out *report) {
	var beats []fleet.AgentBeat
	for _, address := range g.Datasources {
		beats = append(beats, r.Presence.Agent(address))
	}
	if n, address := unreplicatedXA(beats, g.Writable), g.Primary(); n > 0 && g.OpenSwitch == "" {
		out.add(finding.XAUnreplicated.About(address, "%s: no replica has %d of the transactions in its XA RECOVER. Their rows stay locked, "+
			"and a logged XA COMMIT or XA ROLLBACK would stop the replicas", datasource(g, address), n))
	}
}

// unreplicatedXA counts them. It returns 0 unless some replica is current.
func unreplicatedXA(beats []fleet.AgentBeat, primary int) int {
	lists := func(b fleet.AgentBeat) bool {
		return b.Answers() && b.Clients != nil && b.Clients.XA != nil
	}
	if !lists(beats[primary]) {
		return 0
	}
	own, compared := slices.Clone(beats[primary].Clients.XA.Old), false
	for i, b := range beats {
		if i == primary || !lists(b) {
			continue
		}
		own = slices.DeleteFunc(own, func(id uint32) bool { return slices.Contains(b.Clients.XA.All, id) })
		if lag := lagOf(b); lag != nil && *lag <= currentMS && b.DelayS == 0 {
			compared = true
		}
	}
	if !compared {
		return 0
	}
	return len(own)
}
