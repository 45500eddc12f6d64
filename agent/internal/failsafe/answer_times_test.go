package failsafe

import (
	"testing"
	"time"

	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport/api"
	clock "github.com/zerokeeper/zero/transport/lease"
	"github.com/zerokeeper/zero/transport/wait"
)

func TestDistantLeaderIsNotSilent(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		r, times := newRig(t, own), clock.For(clock.Default)
		const usual, slow = 260 * time.Millisecond, 460 * time.Millisecond // two round trips of 130 ms, and the wait for the next proof
		silentAfter := func(took, since time.Duration) bool {
			r.Answered(clock.Now().Add(-took), api.HeartbeatAnswer{})
			wait.Sleep(t.Context(), since-took)
			return r.silent(times)
		}
		for range len(r.answers) - 1 {
			if !silentAfter(usual, times.Silence()) {
				t.Error("a few slow answers delay the rounds")
			}
		}
		if silentAfter(usual, times.Beat+slow) {
			t.Error("a round starts between two regular answers")
		}
		if !silentAfter(usual, times.Lease-times.Fence-times.Round-roundLook) {
			t.Error("no round fits before the fence")
		}
	})
}
