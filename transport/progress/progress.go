package progress

import (
	"context"
	"fmt"
	"sync"
	"time"
)

// stalled is the cause of a context that Watch has ended.
type stalled time.Duration

func (s stalled) Error() string { return fmt.Sprintf("no progress for %s", time.Duration(s)) }
func (s stalled) Unwrap() error { return context.DeadlineExceeded }

type key struct{}

type watch struct {
	outer *watch
	limit time.Duration

	mu    sync.Mutex
	timer *time.Timer // nil after the end
}

// Watch returns a context that ends once limit has passed without a call of Note. Its context.Cause then wraps
// context.DeadlineExceeded. The caller must call the returned function.
func Watch(ctx context.Context, limit time.Duration) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancelCause(ctx)
	w := &watch{limit: limit, timer: time.AfterFunc(limit, func() { cancel(stalled(limit)) })}
	w.outer, _ = ctx.Value(key{}).(*watch)
	return context.WithValue(ctx, key{}, w), func() {
		cancel(nil)
		w.mu.Lock()
		defer w.mu.Unlock()
		if w.timer != nil {
			w.timer.Stop()
			w.timer = nil
		}
	}
}

// Note tells every Watch around ctx that the work has advanced. Without a Watch it does nothing.
func Note(ctx context.Context) {
	for w, _ := ctx.Value(key{}).(*watch); w != nil; w = w.outer {
		w.mu.Lock()
		if w.timer != nil {
			w.timer.Reset(w.limit)
		}
		w.mu.Unlock()
	}
}
