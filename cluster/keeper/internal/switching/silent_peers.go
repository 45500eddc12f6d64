package switching

import (
	"context"
	"time"

	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/wait"
)

// The driver does not wait for a proxy or agent that has been silent for a lease. That process cannot write, and its next
// heartbeat brings the same news.

// whileHeard returns a context that ends when silent exceeds a lease. The caller must call cancel.
func (d *driver) whileHeard(ctx context.Context, silent func() time.Duration) (_ context.Context, cancel context.CancelFunc) {
	ctx, cancel = context.WithCancel(ctx)
	d.work.Go(func() {
		for ctx.Err() == nil {
			age := silent()
			if age > d.Times.Lease {
				cancel()
				return
			}
			wait.Sleep(ctx, max(d.Times.Lease-age, recheck))
		}
	})
	return ctx, cancel
}

// muteChance is the timeout for a proxy that is already silent. If only its heartbeats are lost, the proxy answers at once.
const muteChance = 50 * time.Millisecond

// heardProxy is whileHeard for a proxy, with muteChance. An open connection proves nothing: the host may be gone or the process stopped.
func (d *driver) heardProxy(ctx context.Context, p *fsm.Proxy) (context.Context, context.CancelFunc) {
	silent := func() time.Duration { return d.Presence.Proxy(p).Age }
	if silent() > d.Times.Lease {
		return context.WithTimeout(ctx, muteChance)
	}
	return d.whileHeard(ctx, silent)
}
