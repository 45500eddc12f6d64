package agent

import (
	"context"
	"errors"
	"sync"
)

// rank is the priority of a role change.
type rank int

const (
	rankLevel  rank = iota // a grant, which the next answer repeats
	rankClone              // a step of a clone, which the clone retries
	rankFollow             // the order to follow, which keepers retry
	rankOrder              // every other order: clients wait for it
)

// errGaveWay ends the context of a change that a higher rank waits for.
var errGaveWay = errors.New("gave way to an order")

// turn lets one role change run at a time. A higher rank cancels the running change, so an order never waits seconds
// for a replica to connect.
type turn struct {
	mu     sync.Mutex
	holder *holder // nil: free
}

type holder struct {
	rank   rank
	cancel context.CancelCauseFunc
	over   chan struct{} // closed when the turn was given back
}

// take waits for the turn until ctx ends. The context that it returns ends with
// ctx, or with the cause errGaveWay when a higher rank waits; release gives the
// turn back.
func (t *turn) take(ctx context.Context, r rank) (_ context.Context, release func(), err error) {
	for {
		taken, release, busy := t.try(ctx, r)
		if busy == nil {
			return taken, release, nil
		}
		if busy.rank < r {
			busy.cancel(errGaveWay)
		}
		select {
		case <-busy.over:
		case <-ctx.Done():
			return nil, nil, ctx.Err()
		}
	}
}

// try takes a free turn, or returns the holder.
func (t *turn) try(ctx context.Context, r rank) (_ context.Context, release func(), busy *holder) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.holder != nil {
		return nil, nil, t.holder
	}
	ctx, cancel := context.WithCancelCause(ctx)
	h := &holder{rank: r, cancel: cancel, over: make(chan struct{})}
	t.holder = h
	return ctx, func() {
		cancel(nil)
		t.mu.Lock()
		defer t.mu.Unlock()
		t.holder = nil
		close(h.over)
	}, nil
}
