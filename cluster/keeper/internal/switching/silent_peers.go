package switching

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/wait"
	"github.com/zerokeeper/zero/transport/wire"
)

// The driver does not wait for a proxy or agent that has been silent for a lease. That process cannot write, and the answer to its
// next heartbeat tells it what the order would have.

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

// awaitConnections briefly waits for the running proxies and the agents that a switch needs, which reconnect one by one after an
// election. A failover waits only under a new leader, because an absent process may have died with the primary.
func (d *driver) awaitConnections(ctx context.Context, s *fsm.Switch) {
	ctx, cancel := context.WithTimeout(ctx, d.Waits.Grace)
	defer cancel()
	for ctx.Err() == nil && (!failover(s) || d.Presence.Age() < d.Times.Lease) && !d.allConnected(s) {
		wait.Sleep(ctx, orderPauseMin)
	}
}

func (d *driver) allConnected(s *fsm.Switch) bool {
	agents := []string{s.FromAddress, s.ToAddress}
	if failover(s) {
		agents = d.survey.recorded(s)
	}
	awayAgent := func(address string) bool { return !d.Connections.HasAgent(address) }
	awayProxy := func(p *fsm.Proxy) bool { return p.Status == fsm.StatusUp && !d.Connections.HasProxy(p) }
	return !slices.ContainsFunc(agents, awayAgent) && !slices.ContainsFunc(d.Env.Store.State().Proxies(s.Cluster), awayProxy)
}

// away reports whether the receiver is still not connected one lease into the term.
func (d *driver) away(err error) bool {
	return errors.Is(err, wire.ErrNotConnected) && d.Presence.Age() > d.Times.Lease
}

// silent returns an error if an agent has been silent for a lease. A vanished host's connection may still be open.
func (d *driver) silent(address string) error {
	if beat := d.Presence.Agent(address); beat.Silent {
		return fmt.Errorf("%s: its agent is silent for %v", address, beat.Age.Round(time.Millisecond))
	}
	return nil
}
