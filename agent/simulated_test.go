package agent

import (
	"testing"
	"testing/synctest"
	"time"
	_ "unsafe" // for go:linkname

	"github.com/zerokeeper/zero/jepsen/testkit"
	clock "github.com/zerokeeper/zero/transport/lease"
)

//go:linkname readClock github.com/zerokeeper/zero/transport/lease.read
var readClock func() clock.Instant

// bubbleStart is the time at which every synctest bubble begins.
var bubbleStart = time.Date(2000, time.January, 1, 0, 0, 0, 0, time.UTC)

// simulated reports whether the caller runs in a synctest bubble.
func simulated() bool { return time.Now().Year() <= bubbleStart.Year() }

// simulateLeaseClock makes the lease clock follow a bubble's time, so that no pause of the machine ends a lease there.
// Callers outside a bubble keep the host's clock.
func simulateLeaseClock() {
	host := readClock
	readClock = func() clock.Instant {
		if simulated() {
			return clock.Instant(time.Hour + time.Since(bubbleStart))
		}
		return host()
	}
}

// eventually waits for a condition. In a bubble it looks only when the agents have done all that is due.
func eventually(t testkit.TB, what string, holds func() bool) {
	t.Helper()
	testkit.Eventually(t, what, func() bool {
		if simulated() {
			synctest.Wait()
		}
		return holds()
	})
}

func TestLeaseClockIsSimulated(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		began := clock.Now()
		if <-time.After(time.Hour); clock.Since(began) != time.Hour {
			t.Errorf("an hour took %v on the lease clock", clock.Since(began))
		}
	})
}
