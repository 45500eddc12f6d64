package daemon

import (
	"context"
	"fmt"
	"strconv"
	"sync"
	"time"
)

// pingsPerLimit is how often a daemon reports to systemd within WatchdogSec.
const pingsPerLimit = 6

// startWatchdog reports to systemd for as long as every health check returns. usec is WATCHDOG_USEC, empty without a watchdog.
//
// A check that fails counts too, because a restart brings back neither the keepers nor the server. A check that never returns
// waits for a lock, and systemd then restarts the daemon as it does a frozen one.
// WATCHDOG_PID is ignored, because it still names the first process after a reload.
func (r *running) startWatchdog(usec string) (stop func()) {
	limit, err := strconv.ParseInt(usec, 10, 48)
	if err != nil || limit <= 0 {
		return func() {}
	}
	ctx, cancel := context.WithCancel(context.Background())
	var loop sync.WaitGroup
	loop.Go(func() {
		tick := time.NewTicker(time.Duration(limit) * time.Microsecond / pingsPerLimit)
		defer tick.Stop()
		for {
			select {
			case <-ctx.Done():
				return
			case <-tick.C:
			}
			for _, check := range r.health.list(false) {
				select {
				case <-ctx.Done():
					return
				case <-check.start().done:
				}
			}
			r.ping(limit)
		}
	})
	return func() { cancel(); loop.Wait() }
}

// ping repeats the limit, because the predecessor of a reloaded process has turned the watchdog off.
func (r *running) ping(usec int64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.told && !r.stopping {
		r.tell(fmt.Sprintf("WATCHDOG_USEC=%d\nWATCHDOG=1", usec))
	}
}
