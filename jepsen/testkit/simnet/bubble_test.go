package simnet

import (
	"strings"
	"testing"
	"time"

	"github.com/zerokeeper/zero/jepsen/testkit"
	"github.com/zerokeeper/zero/transport/lease"
)

func TestClocksAndWaitsAreSimulated(t *testing.T) {
	if Simulated() {
		t.Error("time is simulated outside a bubble")
	}
	Bubble(t, func(t *testing.T) {
		<-time.After(50 * 365 * 24 * time.Hour)
		began, onLeaseClock := time.Now(), lease.Now()
		testkit.Eventually(t, "twenty seconds pass", func() bool { return time.Since(began) >= 20*time.Second })
		if lease.Since(onLeaseClock) != time.Since(began) {
			t.Errorf("%v took %v on the lease clock", time.Since(began), lease.Since(onLeaseClock))
		}
	})
}

func TestBubbleFindsLeaks(t *testing.T) {
	why, leaks := Leaks(t, func(*testing.T) { go func() { select {} }() })
	if why == "" || len(leaks) != 1 || !strings.Contains(leaks[0], t.Name()) {
		t.Errorf("%q, %q", why, leaks)
	}
	if why, _ = Leaks(t, func(*testing.T) {}); why != "" {
		t.Error(why)
	}
}

func TestRealTimeSkipsOnlyUnderStalls(t *testing.T) {
	for value, want := range map[string]bool{"": true, "1": false} {
		t.Setenv("ZERO_STALL", value)
		s := &skipRecorder{TB: t}
		RealTime(s, "a server")
		if s.skipped == want {
			t.Errorf("with ZERO_STALL=%q, skipped is %v", value, s.skipped)
		}
	}
}

type skipRecorder struct {
	testing.TB
	skipped bool
}

func (s *skipRecorder) Skipf(string, ...any) { s.skipped = true }
