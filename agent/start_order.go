package agent

import (
	"context"
	"time"
)

// renewalWait is the longest time for which AfterRenewal holds a loop back. The lease of the process before has ended by then.
const renewalWait = 2 * time.Second

// AfterRenewal returns a loop that begins only once a restarted agent has renewed the lease of the process before. The
// first heartbeat has about a second for that. On a busy host, the first rounds of all loops together take longer, and the
// primary would become read-only. An agent without such a lease begins the loop at once.
func (a *Agent) AfterRenewal(loop func(context.Context)) func(context.Context) {
	return func(ctx context.Context) {
		select {
		case <-ctx.Done():
		case <-a.lease.Renewed():
		case <-time.After(renewalWait):
		}
		loop(ctx)
	}
}
