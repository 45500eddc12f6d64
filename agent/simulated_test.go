package agent

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/zerokeeper/zero/jepsen/testkit"
	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	clock "github.com/zerokeeper/zero/transport/lease"
)

// eventually waits for a condition. In a bubble it looks only when the agents have done all that is due.
func eventually(t testkit.TB, what string, holds func() bool) {
	t.Helper()
	testkit.Eventually(t, what, func() bool {
		if simnet.Simulated() {
			synctest.Wait()
		}
		return holds()
	})
}

func TestLeaseClockIsSimulated(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		began := clock.Now()
		<-time.After(time.Hour)
		if clock.Since(began) != time.Hour {
			t.Errorf("an hour took %v on the lease clock", clock.Since(began))
		}
	})
}
