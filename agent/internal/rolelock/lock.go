package rolelock

import (
	"context"
	"errors"
	"sync"
)

// Rank is the priority of a role change.
type Rank int

// The ranks, lowest first.
const (
	Reconcile Rank = iota // a grant, which the next answer repeats
	Clone                 // a step of a clone, which the clone retries
	Follow                // the order to follow, which keepers retry
	Order                 // every other order: clients wait for it
)

// ErrGaveWay ends the context of a change that a higher rank waits for.
var ErrGaveWay = errors.New("gave way to an order")

// Lock is the role lock. A higher rank cancels the running change, so an order never waits seconds for a replica to
// connect. The zero value is free.
type Lock struct {
	mu     sync.Mutex
	holder *holder // nil: free
}

type holder struct {
	rank   Rank
	cancel context.CancelCauseFunc
	over   chan struct{} // closed when the role lock was released
}

// Take waits for the role lock until ctx ends. The context that it returns ends with ctx, or with the cause ErrGaveWay when a
// higher rank waits. release releases the role lock.
func (l *Lock) Take(ctx context.Context, r Rank) (_ context.Context, release func(), err error) {
	for {
		taken, release, busy := l.try(ctx, r)
		if busy == nil {
			return taken, release, nil
		}
		if busy.rank < r {
			busy.cancel(ErrGaveWay)
		}
		select {
		case <-busy.over:
		case <-ctx.Done():
			return nil, nil, ctx.Err()
		}
	}
}

// Try takes a free lock with the rank Reconcile, as Take does. ok is false if another change holds the role lock.
func (l *Lock) Try(ctx context.Context) (_ context.Context, release func(), ok bool) {
	taken, release, busy := l.try(ctx, Reconcile)
	return taken, release, busy == nil
}

// GaveWay reports whether a higher rank has cancelled the change that ctx belongs to.
func GaveWay(ctx context.Context) bool { return context.Cause(ctx) == ErrGaveWay }

// try takes a free lock, or returns the holder.
func (l *Lock) try(ctx context.Context, r Rank) (_ context.Context, release func(), busy *holder) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.holder != nil {
		return nil, nil, l.holder
	}
	ctx, cancel := context.WithCancelCause(ctx)
	h := &holder{rank: r, cancel: cancel, over: make(chan struct{})}
	l.holder = h
	return ctx, func() {
		cancel(nil)
		l.mu.Lock()
		defer l.mu.Unlock()
		l.holder = nil
		close(h.over)
	}, nil
}
