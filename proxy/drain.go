package proxy

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/lease"
)

// stopWriting holds new writes and transactions, and returns when none is in flight (R12a). After a
// drain timeout the error counts the remainder, and the group stays held until an order or a grant
// opens it. sever aborts the work in flight, for a failover or a primary that fails this proxy's
// probes.
func (g *group) stopWriting(ctx context.Context, stamp api.Stamp, req api.StopWritingProxyDatasourceRequest, sever bool, ask func(context.Context)) error {
	timeout, err := g.beginStop(stamp, req)
	if err != nil {
		return err
	}
	began := lease.Now()
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	if sever {
		// The work in flight cannot succeed, and waiting would delay the failover.
		if n := g.gate.Sever(); n > 0 {
			g.log.Warn("severed what was in flight to a datasource that failed", "group", g.name, "count", n)
		}
	} else {
		asking, cancel := context.WithTimeout(ctx, min(maxAsk, timeout/2, max(lease.Until(g.gate.Until())-wayBack, minAsk)))
		ask(asking)
		cancel()
	}
	if err := g.drain(ctx); err != nil {
		return api.Errorf(api.DrainTimeout, "%v after %s (switch.drain_timeout is %s, and the lease must outlast the way back)", err, lease.Since(began).Round(time.Millisecond), timeout)
	}
	g.expect(stamp, req.Candidate)
	g.log.Info("writing stopped", "group", g.name, "stamp", stamp)
	return nil
}

// expect lets the held sessions connect to a planned switch's candidate while the old primary is fenced.
func (g *group) expect(stamp api.Stamp, candidate string) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.state.Stamp == stamp && slices.Contains(g.write, candidate) {
		g.gate.Expect(target{candidate, stamp.Generation}.primary())
	}
}

// Bounds of the time in which idle sessions read their state. A session that runs out of time is closed at the move.
const minAsk, maxAsk = 100 * time.Millisecond, time.Second

// wayBack is the lease time that a drain reserves for a rollback and a renewal. Slow transactions
// then survive the failed switch.
const wayBack = 600 * time.Millisecond

// drain waits until nothing is in flight. Heartbeats prolong the lease meanwhile, only for the work
// in flight (R4). Without a renewal, drain fails wayBack before the lease ends.
func (g *group) drain(ctx context.Context) error {
	for {
		left := max(lease.Until(g.gate.Until())-wayBack, 0)
		look, cancel := context.WithTimeout(ctx, left)
		err := g.gate.Drain(look)
		cancel()
		expired := err != nil && errors.Is(err, context.DeadlineExceeded) && ctx.Err() == nil
		if !expired || lease.Until(g.gate.Until()) <= wayBack {
			return err
		}
	}
}

func (g *group) beginStop(stamp api.Stamp, req api.StopWritingProxyDatasourceRequest) (time.Duration, error) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if err := g.admit(stamp, api.StepStopping); err != nil {
		return 0, err
	}
	address, err := g.named(req.Index, req.Primary)
	if err != nil {
		return 0, err
	}
	if g.state.known() && g.state.Current.Address != address {
		return 0, api.Errorf(api.IdentityMismatch, "host group %s writes to %s here, not to %s", g.name, g.state.Current.Address, address)
	}
	// Write to disk before holding, so that clients do not wait for the fsync. A failure rolls the
	// switch back.
	next := g.state
	next.Stamp = stamp
	if err := g.keep(next); err != nil {
		return 0, err
	}
	g.gate.Hold()
	g.gate.HoldReads(req.HoldReads)
	return g.drainTimeout, nil
}
