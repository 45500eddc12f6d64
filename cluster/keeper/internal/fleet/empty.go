package fleet

import (
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
)

// withoutData rewrites the heartbeat of an empty server, so that no decision takes it for the server that had the data (R42).
//
// An empty primary counts as a primary that does not answer, and the record keeps the identity of its predecessor. A
// failover knows that one's writes by it, and proxies and replicas refuse the new server by it (R24).
func withoutData(g *fsm.HostGroup, beat api.AgentHeartbeatRequest) api.AgentHeartbeatRequest {
	if g == nil || !beat.Empty {
		return beat
	}
	beat.Position, beat.Received, beat.Applied, beat.Restart, beat.Acknowledgers = "", "", "", nil, nil
	if beat.Address == g.Primary() {
		beat.MySQL.Status, beat.ServerID, beat.ServerUUID, beat.Clients = 0, "", "", nil
		beat.ReplicaSet, beat.ReplicaVersion = nil, 0
	}
	return beat
}
