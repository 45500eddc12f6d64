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

// Watch returns a context that ends once limit has passed without a call of Note. Its context.Cause then wraps
// context.DeadlineExceeded. The caller must call the returned function.
func Watch(ctx context.Context, limit time.Duration) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancelCause(ctx)
	timer := time.AfterFunc(limit, func() { cancel(stalled(limit)) })
	return Observe(ctx, 0, func() {
		if ctx.Err() == nil {
			timer.Reset(limit)
		}
	}), func() { cancel(nil); timer.Stop() }
}

// Observe returns a context in which Note also calls seen, never concurrently, and no sooner than pause after the start or the last call.
func Observe(ctx context.Context, pause time.Duration, seen func()) context.Context {
	var mu sync.Mutex
	last := time.Now()
	return context.WithValue(ctx, key{}, func() {
		Note(ctx)
		mu.Lock()
		defer mu.Unlock()
		if now := time.Now(); now.Sub(last) >= pause {
			last = now
			seen()
		}
	})
}

// Ignore returns a context for side work, such as the renewal of a lock, which must not count as progress.
func Ignore(ctx context.Context) context.Context { return context.WithValue(ctx, key{}, func() {}) }

// Note tells every Watch and Observe around ctx that the work has advanced.
func Note(ctx context.Context) {
	if note, ok := ctx.Value(key{}).(func()); ok {
		note()
	}
}
