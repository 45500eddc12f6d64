package replicas

import (
	"strconv"
	"testing"

	"github.com/zerokeeper/zero/cluster/keeper/internal/envtest"
	"github.com/zerokeeper/zero/cluster/keeper/internal/fleet"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
)

var db0, db1, db2 = envtest.Servers[0], envtest.Servers[1], envtest.Servers[2]

// beats is a Presence in which every heartbeat is fresh.
type beats map[string]api.AgentHeartbeatRequest

func (beats) Proxy(*fsm.Proxy) fleet.ProxyBeat { return fleet.ProxyBeat{} }

func (b beats) Agent(address string) fleet.AgentBeat {
	beat, heard := b[address]
	return fleet.AgentBeat{AgentHeartbeatRequest: beat, Contact: fleet.Contact{Heard: heard}}
}

// recorded returns a group whose servers have the ids 1, 2 and 3, and whose replicas are members.
func recorded(t *testing.T, heard beats) (*Record, *fsm.State, *fsm.HostGroup) {
	env, store := envtest.New(t)
	for i, address := range envtest.Servers {
		store.Must(&fsm.RegisterAgent{Address: address, ID: address, ServerID: strconv.Itoa(i + 1), Incarnation: "1"})
	}
	g := *store.State().Group("orders")
	g.Recorded = []fsm.Recorded{{Address: db1, State: fsm.ReplicaMember}, {Address: db2, State: fsm.ReplicaMember}}
	return New(Needs{Env: env, Presence: heard}), store.State(), &g
}
