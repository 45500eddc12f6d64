package tunnel

import (
	"sync"
	"time"

	"github.com/zerokeeper/zero/transport/wait"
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

// taken takes a signal without waiting.
func (s signal) taken() bool {
	select {
	case <-s:
		return true
	default:
		return false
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

// backoff returns a random pause that doubles with each failure, up to most.
func backoff(failures int, most time.Duration) time.Duration {
	return wait.Jitter(wait.Backoff{Min: 20 * time.Millisecond, Max: most}.At(failures))
}
