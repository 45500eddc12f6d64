package rolelock

import (
	"context"
	"errors"
	"sync"

	"github.com/zerokeeper/zero/transport/api"
)

// ErrSwitchOver ends the context of an order whose switch is rolled back, or has ended.
var ErrSwitchOver = errors.New("its switch was rolled back, or has ended")

// Waits are the orders that wait for the applier. They may hold the role lock for long, and the replica must receive again as
// soon as their switch is rolled back (R53). The zero value has none.
type Waits struct {
	mu      sync.Mutex
	running map[*applierWait]struct{}
}

type applierWait struct {
	group    string
	rollback api.Stamp
	cancel   context.CancelCauseFunc
}

// Begin returns the context for the wait of an order with that stamp. Call end after the wait.
func (w *Waits) Begin(ctx context.Context, group string, stamp api.Stamp) (_ context.Context, end func()) {
	ctx, cancel := context.WithCancelCause(ctx)
	stamp.Step = api.StepRollingBack
	one := &applierWait{group, stamp, cancel}
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.running == nil {
		w.running = map[*applierWait]struct{}{}
	}
	w.running[one] = struct{}{}
	return ctx, func() {
		cancel(nil)
		w.mu.Lock()
		defer w.mu.Unlock()
		delete(w.running, one)
	}
}

// Saw cancels the waits that the stamp of a grant or an order has outdated.
func (w *Waits) Saw(group string, stamp api.Stamp) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for one := range w.running {
		if one.group == group && stamp.Compare(one.rollback) >= 0 {
			one.cancel(ErrSwitchOver)
		}
	}
}
