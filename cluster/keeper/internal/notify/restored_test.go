package notify

import (
	"testing"
	"time"

	"github.com/zerokeeper/zero/cluster/keeper/internal/notify/receiver"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/finding"
)

func TestRestoredSiteTellsNobodyUntilItIsAdopted(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		r := newRig(t, api.ReceiverPagerDuty, api.ReceiverPing)
		r.store.Suspend()
		m, _ := r.lead()
		r.show(5*time.Minute, on(0, finding.GroupFrozen))
		r.locked(func() {
			if leaderless := m.known(r.store.State()).Targets; len(r.got)+len(leaderless) > 0 {
				t.Errorf("it has sent %v, and without a leader would send to %v", r.got, leaderless)
			}
		})
		r.store.Must(&fsm.AdvanceRestoration{From: fsm.RestoreUndecided, To: fsm.RestoreAdopted})
		r.show(5*time.Minute, on(0, finding.GroupFrozen))
		r.want(api.ReceiverPagerDuty, receiver.Began)
		r.locked(func() {
			if len(r.got[api.ReceiverPing]) == 0 {
				t.Error("the outside check gets no ping")
			}
		})
	})
}
