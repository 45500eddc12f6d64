package health

import (
	"github.com/zerokeeper/zero/cluster/keeper/internal/eligibility"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/finding"
)

// checkErrants reports the replicas that have begun transactions of their own, and still replicate. MariaDB stops at
// such a transaction only when the primary next writes in the same GTID domain, which may be never. MySQL never stops.
func (r *Reporter) checkErrants(state *fsm.State, g *fsm.HostGroup, out *report) {
	primary := r.Presence.Agent(g.Datasources[g.Writable])
	if g.OpenSwitch != "" || !primary.Fresh() {
		return
	}
	for _, address := range g.Datasources {
		beat := r.Presence.Agent(address)
		if !beat.Fresh() || state.Apart(g, address) == fsm.ApartHandsOff {
			continue
		}
		if own := ownWrites(primary.AgentHeartbeatRequest, beat.AgentHeartbeatRequest); own != "" {
			out.add(finding.ErrantTransactions.About(address, "%s has written up to %s itself, which the primary lacks", datasource(g, address), own).
				With(finding.Zeroctl("clone", "start", address, "--force")))
		}
	}
}

// ownWrites returns the last GTIDs that a following replica has made and its primary lacks. A replica that has
// stopped or is unfit has its agent's finding.
func ownWrites(primary, replica api.AgentHeartbeatRequest) string {
	if primary.Role != "primary" || !replica.Receiving || replica.Unfit != "" {
		return ""
	}
	return eligibility.Errant(&primary, &replica)
}
