package proxy

import (
	"testing"

	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/proxy/gate"
	"github.com/zerokeeper/zero/transport/api"
)

type releasingHolder struct{}

func (releasingHolder) TicketEnded(t *gate.Ticket, _ error) { t.Release() }

// A reader outlasts a rolled-back failover, after which only a grant opens the group. A committed failover opens at its order.
func TestReaderInAFailover(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		r := up(t)
		open := func(generation uint64) {
			pausing := grant(stamp(generation, api.StepIdle), 0, 0, addrA, true)
			pausing.PauseMS = 8000
			ok(t, r.hear(pausing))
		}
		sever := func(generation uint64) {
			ok(t, r.give(stamp(generation, api.StepStopping), api.StopWritingProxyDatasource, api.StopWritingProxyDatasourceRequest{HostGroup: "orders", Sever: true}))
		}
		open(1)
		g, _ := r.LookupGroup("orders")
		reader, _ := g.Gate.TryAcquire()
		reader.Tell(releasingHolder{})
		reader.Uses(gate.UseReads)

		sever(2)
		ok(t, r.rollback(2))
		ok(t, r.recover(2, 0, addrA))
		r.is(addrA, false)
		if len(r.heartbeat(1, api.StatusUp).Leaseless) != 1 {
			t.Error("the keepers would not wait for the server to be writable")
		}
		open(2)
		if !reader.Valid() || g.Gate.InFlight() != 1 {
			t.Error("the reader has not survived the rollback")
		}

		sever(3)
		ok(t, r.switchTo(3, 1, addrB))
		ok(t, r.recover(3, 1, addrB))
		r.is(addrB, true)
		if reader.Valid() || g.Gate.InFlight() != 0 {
			t.Error("the reader has survived its primary")
		}
	})
}
