package wait

import (
	"context"
	"time"
)

// Sleep returns after d, or when ctx ends. It reports whether ctx is still alive, so a loop around it ends with ctx even if d is 0.
func Sleep(ctx context.Context, d time.Duration) bool {
	select {
	case <-time.After(d):
	case <-ctx.Done():
	}
	return ctx.Err() == nil
}

// Tick is Sleep until the clock's next multiple of period, which is at most period away. A daemon's polling loops use it,
// because they then share one wake-up of the process, and that costs far more than a look at the memory.
//
// The clocks of all hosts agree, so a loop that calls another host uses Sleep. So does one that needs a least pause.
func Tick(ctx context.Context, period time.Duration) bool { return Sleep(ctx, UntilTick(period)) }

// UntilTick returns how long [Tick] would sleep now.
func UntilTick(period time.Duration) time.Duration {
	now := time.Now()
	return now.Truncate(period).Add(period).Sub(now)
}
