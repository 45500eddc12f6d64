package proxy

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/zerokeeper/zero/proxy/gate"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/lease"
	"github.com/zerokeeper/zero/transport/wire"
)

// stopWriting holds new writes and transactions, and returns when none is in flight (R12a). After a
// drain timeout the error names the remainder, and the group stays held until an order or a grant
// opens it. sever aborts the writes in flight, for a failover or a primary that fails this proxy's
// probes.
func (g *group) stopWriting(ctx context.Context, stamp api.Stamp, req api.StopWritingProxyDatasourceRequest, sever bool, ask func(context.Context)) error {
	limits, err := g.beginStop(stamp, req)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, limits.timeout+closingTime+lookEvery)
	defer cancel()
	if sever {
		// Waiting for the writes in flight would delay the failover.
		abort := g.gate.SeverWrites
		if req.HoldReads { // a rewind also takes back what readers have seen
			abort = g.gate.Sever
		}
		if n := abort(); n > 0 {
			g.log.Warn("closed the connections in flight to a server that failed", "group", g.name, "count", n)
		}
	} else {
		g.gate.StopPaused()
		asking, cancel := context.WithTimeout(ctx, min(maxAsk, limits.timeout/2, max(lease.Until(g.gate.Until())-wayBack, minAsk)))
		ask(asking)
		cancel()
	}
	if err := g.drain(ctx, limits, g.gate.Drain); err != nil {
		return err
	}
	g.expect(stamp, req.Candidate)
	g.log.Info("writing stopped", "group", g.name, "stamp", stamp)
	return nil
}

// expect lets the held sessions connect to a planned switch's candidate while the old primary is fenced.
func (g *group) expect(stamp api.Stamp, candidate string) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.state.Stamp == stamp && !g.tries.passing && slices.Contains(g.write, candidate) {
		g.gate.Expect(target{candidate, stamp.Generation}.primary())
	}
}

// Bounds of the time in which idle sessions read their state. A session that runs out of time is closed at the move.
const minAsk, maxAsk = 100 * time.Millisecond, time.Second

// wayBack is the lease time that a drain reserves for a rollback and a renewal. Slow transactions
// then survive the failed switch.
const wayBack = 600 * time.Millisecond

const (
	// lookEvery is how often a running drain compares the work in flight with its limits.
	lookEvery = 25 * time.Millisecond
	// closingTime is the time after drain_timeout in which closed lock holders give their tickets back.
	closingTime = 500 * time.Millisecond
)

// drainLimits ends a drain. drain_timeout bounds each ticket's flight and each statement's wait, both counted from began at the
// earliest. So a transaction that was let through gets the whole timeout too.
type drainLimits struct {
	began      lease.Instant // when this leader's first order to drain arrived
	timeout    time.Duration
	patience   time.Duration // this order fails with DrainStalled after waiting this long for an idle client; 0: no limit
	most       time.Duration // this order fails with DrainStalled after this time in any case; 0: no limit
	closeLocks bool
}

// drain waits until done returns nil. Heartbeats prolong the lease meanwhile, only for the work in flight (R4). Without a
// renewal, drain fails wayBack before the lease ends. The error is DrainStalled or DrainTimeout.
func (g *group) drain(ctx context.Context, l drainLimits, done func(context.Context) error) error {
	for ordered := lease.Now(); ; {
		look, cancel := context.WithTimeout(ctx, min(max(lease.Until(g.gate.Until())-wayBack, 0), lookEvery))
		err := done(look)
		cancel()
		if err == nil {
			return nil
		}
		waits, spent := g.gate.Backlog(), lease.Since(l.began)
		over := min(max(waits.InFlight, waits.Held), spent) - l.timeout
		if l.closeLocks && ctx.Err() == nil {
			if g.closeLockHolders(l.timeout, over >= 0) {
				continue
			}
			over -= closingTime
		}
		switch inOrder := lease.Since(ordered); {
		case over >= 0, ctx.Err() != nil, !errors.Is(err, context.DeadlineExceeded), lease.Until(g.gate.Until()) <= wayBack:
			return api.Errorf(api.DrainTimeout, "%v after %s (switch.drain_timeout is %s, and the lease must outlast the way back)%s",
				err, spent.Round(time.Millisecond), l.timeout, g.nameInFlight())
		case l.patience > 0 && min(waits.Rest, inOrder) >= l.patience, l.most > 0 && inOrder >= l.most:
			return api.Errorf(api.DrainStalled, "the drain of host group %s stands still", g.name)
		}
	}
}

// closeLockHolders closes the holders of GET_LOCK that are older than timeout, or all. It reports whether there were any.
func (g *group) closeLockHolders(timeout time.Duration, all bool) bool {
	if all {
		timeout = 0
	}
	oldest := g.gate.LockHolders(1, timeout)
	if len(oldest) == 0 {
		return false
	}
	n := g.gate.EndLockHolders(timeout)
	if n > 0 {
		g.log.Warn("closed the sessions whose locks outlast the drain", "group", g.name, "count", n, "oldest", oldest[0].Holder)
	}
	return n > 0
}

// inFlight lists the oldest work that has been in flight for least or longer.
func (g *group) inFlight(least time.Duration) []api.InFlight {
	locks := g.gate.LockHolders(maxInFlight, 0)
	var list []api.InFlight
	for _, f := range g.gate.Flights(maxInFlight, least) {
		lock := slices.ContainsFunc(locks, func(l gate.Flight) bool { return l.Holder == f.Holder })
		list = append(list, api.InFlight{Client: f.Holder, ForMS: f.For.Milliseconds(), Lock: lock})
	}
	return list
}

// nameInFlight names the oldest work in flight, for the end of an error.
func (g *group) nameInFlight() string {
	list := g.inFlight(0)
	var text, advice string
	for _, f := range list[:min(len(list), 3)] {
		if f.Client == "" {
			continue
		}
		text += "; " + f.Client
		if f.Lock {
			text, advice = text+" holds a lock of GET_LOCK", "; --close-lock-holders closes the holders of locks"
		}
	}
	return text + advice
}

// lockHolders serves LockHoldersFetch. A heartbeat would lack the youngest holders.
func (p *Proxy) lockHolders(ctx context.Context, _ *wire.Request, body api.LockHoldersFetchRequest) (any, error) {
	g, err := p.group(body.HostGroup)
	if err != nil {
		return nil, err
	}
	answer := api.LockHoldersAnswer{Holders: []api.InFlight{}}
	for _, f := range g.gate.LockHolders(maxInFlight, 0) {
		answer.Holders = append(answer.Holders, api.InFlight{Client: f.Holder, ForMS: f.For.Milliseconds(), Lock: true})
	}
	if clients, ok := p.clients.(foreseer); ok {
		answer.Unmovable, answer.Unexamined = clients.Unmovable(ctx, body.HostGroup)
	}
	return answer, nil
}

func (g *group) beginStop(stamp api.Stamp, req api.StopWritingProxyDatasourceRequest) (drainLimits, error) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if err := g.admitStopping(stamp, req.Index, req.Primary); err != nil {
		return drainLimits{}, err
	}
	g.gate.ExpectFence(true)
	g.gate.Hold()
	g.gate.HoldReads(req.HoldReads)
	began := g.tries.stop(stamp, req.Try)
	return drainLimits{began: began, timeout: g.drainTimeout, patience: orderedTime(req.PatienceMS), closeLocks: req.CloseLockHolders}, nil
}

// admitStopping checks an order of the step stopping, and stores its stamp. The caller holds g.mu.
func (g *group) admitStopping(stamp api.Stamp, index int, primary api.Datasource) error {
	if err := g.admit(stamp, api.StepStopping); err != nil {
		return err
	}
	address, err := g.named(index, primary)
	if err != nil {
		return err
	}
	if g.state.known() && g.state.Current.Address != address {
		return api.Errorf(api.IdentityMismatch, "host group %s writes to %s here, not to %s", g.name, g.state.Current.Address, address)
	}
	// Write to disk before holding, so that clients do not wait for the fsync. A failure rolls the
	// switch back.
	next := g.state
	next.Stamp = stamp
	return g.keep(next)
}
