package keeper

import (
	"testing"
	"time"

	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/lease"
)

// TestDrainingIsCounted (R2, R4): while a planned switch waits for a proxy, it has a
// lease for what is in flight, which the keepers wait for as for any other.
func TestDrainingIsCounted(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		f := world(t, 1, plainDocument, tuning{})
		p2 := f.proxies[1]
		entered, release := p2.block(api.StopWritingProxyDatasource)
		id := f.startSwitch(1)
		arrived(t, entered)
		asked := time.Now()
		answer := p2.beat()
		if g := only(t, answer); g.Open || !g.Drain || answer.LeaseMS == 0 || g.Stamp.Step != api.StepStopping {
			t.Errorf("while it drains it is told %+v", answer)
		}
		if left := f.leader().keeper.Load().fleet.Leases.ProxyLeft(f.state().Proxy("shop", "p2"), "orders"); left < lease.For(longLease).Wait-time.Since(asked) {
			t.Error("the lease for what is in flight is not on record")
		}
		fenced, goOn := f.agents[0].block(api.FenceDatasource)
		release()
		arrived(t, fenced)
		if g := only(t, p2.beat()); g.Open || g.Drain {
			t.Errorf("when nothing is in flight any more it is told %+v", g)
		}
		goOn()
		wantStates(t, f.ended(id), wayDone...)
	})
}

// TestDraining: only in a planned switch.
func TestDraining(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		f := world(t, 1, plainDocument, tuning{})
		entered, release := f.proxies[0].block(api.StopWritingProxyDatasource)
		id := f.failOver(1, "")
		select {
		case <-entered:
			if g := only(t, f.proxies[1].beat()); g.Drain {
				t.Error("in a failover, where nothing ends well")
			}
		case <-time.After(patience):
			t.Error("no failover")
		}
		release()
		f.ended(id)
	})
}
