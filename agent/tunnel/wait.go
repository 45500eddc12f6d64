package tunnel

import (
	"context"
	"math/rand/v2"
	"sync"
	"time"
)

// signal wakes one goroutine. Signals that it has not seen yet merge.
type signal chan struct{}

func newSignal() signal { return make(signal, 1) }

func (s signal) raise() {
	select {
	case s <- struct{}{}:
	default:
	}
}

// broadcast wakes every waiting goroutine. A goroutine calls next before it looks at the state.
type broadcast struct {
	mu     sync.Mutex
	closed chan struct{}
}

func (b *broadcast) next() <-chan struct{} {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.closed == nil {
		b.closed = make(chan struct{})
	}
	return b.closed
}

func (b *broadcast) announce() {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.closed != nil {
		close(b.closed)
		b.closed = nil
	}
}

// pause waits for d, and reports whether ctx is still alive.
func pause(ctx context.Context, d time.Duration) bool {
	select {
	case <-time.After(d):
	case <-ctx.Done():
	}
	return ctx.Err() == nil
}

// backoff returns a random pause that doubles with each failure, up to most.
func backoff(failures int, most time.Duration) time.Duration {
	d := min(20*time.Millisecond<<min(failures, 16), most)
	return d/2 + rand.N(d/2)
}
