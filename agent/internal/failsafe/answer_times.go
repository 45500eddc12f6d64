package failsafe

import (
	"slices"
	"time"

	clock "github.com/zerokeeper/zero/transport/lease"
)

// answerTimes holds how long the last heartbeats took.
type answerTimes [4]time.Duration

func (a *answerTimes) add(took time.Duration) {
	copy(a[1:], a[:])
	a[0] = took
}

// allowance is how much later the rounds start, because the leader is far away. Silence counts from the sending of a heartbeat,
// so it can pass between two regular answers. One round still fits before the fence.
func (a *answerTimes) allowance(times clock.Times) time.Duration {
	return min(slices.Min(a[:]), times.Round*2/3)
}
