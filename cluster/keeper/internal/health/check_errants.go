package health

import (
	"cmp"

	"github.com/zerokeeper/zero/cluster/keeper/internal/position"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/finding"
	"github.com/zerokeeper/zero/transport/gtid"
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
	// A heartbeat from before a switch would make the old primary's last writes look errant.
	if primary.Role != "primary" || replica.Role != "replica" || primary.Committed != replica.Committed || !replica.Receiving || replica.Unfit != "" {
		return ""
	}
	theirs, err1 := gtid.Parse(primary.Position)
	ours, err2 := gtid.Parse(replica.Position)
	if err1 != nil || err2 != nil || origin(primary) == origin(replica) { // other checks report these
		return ""
	}
	own := ours.From(origin(replica))
	if theirs.Covers(own) || own.Minus(theirs).Err() != nil {
		return ""
	}
	return position.Text(own.Minus(theirs))
}

// origin is the name by which GTIDs know a server.
func origin(beat api.AgentHeartbeatRequest) string { return cmp.Or(beat.ServerUUID, beat.ServerID) }
