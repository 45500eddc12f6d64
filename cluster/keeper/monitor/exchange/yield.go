package exchange

import (
	"context"
	"sync"
	"time"

	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/wait"
)

// yieldFor covers the time in which an ordinary switch holds the clients' writes.
const yieldFor = 300 * time.Millisecond

// switchYield leaves the keeper's processors and disk to a switch. Each switch delays requests only once, however
// long that switch lasts.
type switchYield struct {
	mu     sync.Mutex
	served map[string]uint64 // the generation of each host group's last switch
	until  time.Time
}

// wait returns when requests may go on, or when ctx ends.
func (y *switchYield) wait(ctx context.Context, state *fsm.State) {
	if left := y.left(state.Groups(), time.Now()); left > 0 {
		wait.Sleep(ctx, left)
	}
}

func (y *switchYield) left(groups []*fsm.HostGroup, now time.Time) time.Duration {
	y.mu.Lock()
	defer y.mu.Unlock()
	for _, g := range groups {
		if g.OpenSwitch != "" && g.Step != fsm.StepRequested && y.served[g.Name] != g.Generation {
			y.served[g.Name], y.until = g.Generation, now.Add(yieldFor)
		}
	}
	return max(0, y.until.Sub(now))
}
