package fleet

import (
	"testing"
	"time"

	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport/lease"
)

// R2: a lease that a primary got at its former address is waited out.
func TestLeaseOutlastsAMove(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		r := newRig(t)
		group := r.store.State().Groups()[0].Name
		time.Sleep(timing.Wait)
		r.Leases.last[granted{agentHolder("former:3306"), group}] = lease.Now()
		if left := r.Leases.AgentLeft(db0, group); left != timing.Wait {
			t.Errorf("%v are left, want %v", left, timing.Wait)
		}
	})
}
