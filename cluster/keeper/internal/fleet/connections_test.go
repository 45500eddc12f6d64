package fleet

import (
	"net"
	"testing"

	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/wire"
)

// The direct link breaks again while an agent leaves its detour, so the agent stays on the older connection.
func TestOrdersReturnToTheOlderConnection(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		c, agent := newRig(t).Connections, name{role: api.RoleAgent, id: db0}
		connect := func(order uint64, overlaps bool) *wire.Invoker {
			conn, _ := net.Pipe()
			hello := api.HelloRequest{Address: db0, Incarnation: "1", Overlaps: overlaps}
			inv, err := wire.NewInvoker(conn, wire.Principal{Role: api.RoleAgent, ConnectionType: wire.ConnectionCommand, Order: order, Hello: hello}, wire.Config{})
			if err != nil {
				t.Fatal(err)
			}
			c.Connected(inv)
			return inv
		}
		relayed, direct := connect(1, false), connect(2, true)
		if c.to(agent) != direct || relayed.Err() != nil {
			t.Errorf("the newer connection gets no orders, or the older has ended: %v", relayed.Err())
		}
		c.Closed(direct)
		if c.to(agent) != relayed {
			t.Error("the remaining connection gets no orders")
		}
		direct = connect(3, true)
		c.Closed(relayed)
		c.Closed(direct)
		if c.HasAgent(db0) {
			t.Error("a closed connection gets orders")
		}
	})
}
