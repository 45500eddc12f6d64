package replicas

import (
	"testing"

	"github.com/zerokeeper/zero/cluster/keeper/internal/fleet"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
)

// TestLastReplicaStays in the record, dead or not: nobody else has what it acknowledged.
func TestLastReplicaStays(t *testing.T) {
	g := &fsm.HostGroup{Datasources: []string{db0, db1}, Recorded: []fsm.Recorded{{Address: db1, State: fsm.ReplicaMember}}}
	v := recordView{group: g, primary: db0, lost: map[string]bool{db1: true}, beats: map[string]fleet.AgentBeat{
		db0: {AgentHeartbeatRequest: api.AgentHeartbeatRequest{MySQL: api.MySQLStatus{Status: 1}, SemiSync: api.SemiSync{Absent: map[string]string{db1: "0-1-9"}}}, Contact: fleet.Contact{Heard: true}, PositionBefore: "0-1-9"},
	}}
	if to, why := v.replica(db1); to != fsm.ReplicaMember {
		t.Errorf("a member becomes %q: %s", to, why)
	}
	g.Recorded[0].State = fsm.ReplicaLeaving
	if to, why := v.replica(db1); to != fsm.ReplicaLeaving {
		t.Errorf("one that is leaving becomes %q: %s", to, why)
	}
}
