package exchange

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/zerokeeper/zero/transport/wait"
)

// semaphore admits as many goroutines as its capacity, in the order of their arrival.
type semaphore chan struct{}

func (s semaphore) acquire(ctx context.Context) error {
	select {
	case s <- struct{}{}:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

func (s semaphore) release() { <-s }

// quota limits a sum without waiting.
type quota struct {
	limit int
	used  atomic.Int64
}

// take reserves n. An unused quota grants any n.
func (q *quota) take(n int) bool {
	if used := int(q.used.Add(int64(n))); n > 0 && used > max(q.limit, n) {
		q.give(n)
		return false
	}
	return true
}

func (q *quota) give(n int) { q.used.Add(-int64(n)) }

// pacer allows ten events in each second.
type pacer struct {
	mu     sync.Mutex
	events wait.Window
}

func (p *pacer) allow() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.events.Allow(time.Now(), 10, time.Second)
}
