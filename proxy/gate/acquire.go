package gate

import (
	"context"
	"fmt"
	"time"

	"github.com/zerokeeper/zero/transport/lease"
)

// TryAcquire takes a ticket if the gate is open, without waiting.
func (g *Gate) TryAcquire() (*Ticket, bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.closed || !g.admits() {
		return nil, false
	}
	return g.issue(), true
}

// Acquire takes a ticket, and queues while the gate is held. size is the number of bytes that the
// caller keeps in memory meanwhile. The error is ErrHoldTimeout, ErrHoldFull, ErrClosed or ctx's
// cause. After an error, nothing is counted in flight.
func (g *Gate) Acquire(ctx context.Context, size int) (*Ticket, error) {
	return g.AcquireNotify(ctx, size, nil)
}

// AcquireNotify is Acquire with a callback that lets the caller connect before the gate opens.
// moved receives the result of Upcoming at the start of the wait, and each new one afterwards. moved
// runs in the caller's goroutine and needs its own timeout. The ticket may be issued during the
// call.
func (g *Gate) AcquireNotify(ctx context.Context, size int, moved func(Primary)) (*Ticket, error) {
	return g.AcquireFor(ctx, Need{Size: size, Moved: moved})
}

// Need describes a statement that needs a ticket.
type Need struct {
	Size   int           // as for Acquire
	Moved  func(Primary) // as for AcquireNotify
	Single bool          // the statement leaves no transaction or lock behind
	After  *Ticket       // the caller's previous ticket; nil: none
}

// AcquireFor is AcquireNotify for a statement that LetThrough may prefer to others.
func (g *Gate) AcquireFor(ctx context.Context, need Need) (*Ticket, error) {
	size, moved := need.Size, need.Moved
	g.mu.Lock()
	switch {
	case g.closed:
		g.mu.Unlock()
		return nil, g.refuse(ErrClosed)
	case g.admits(), g.passes(need):
		t := g.issue()
		g.mu.Unlock()
		return t, nil
	case g.queue.len >= g.cfg.MaxHeld || g.queue.bytes+int64(size) > g.cfg.MaxHeldBytes:
		n, bytes := g.queue.len, g.queue.bytes
		g.mu.Unlock()
		return nil, g.refuse(fmt.Errorf("%w: %d statements, %d bytes", ErrHoldFull, n, bytes))
	}
	w := &waiter{size: int64(size), need: need, since: g.clock.now(), done: make(chan struct{})}
	g.queue.push(w)
	timeout := g.cfg.HoldTimeout
	primary, known := g.upcoming()
	var changed <-chan struct{}
	if moved != nil {
		changed = g.changed
	}
	g.mu.Unlock()

	timer := time.NewTimer(timeout)
	defer timer.Stop()
	if moved != nil && known {
		moved(primary)
	}
	for {
		select {
		case <-w.done:
			if w.err != nil {
				return nil, g.refuse(w.err)
			}
			return w.ticket, nil
		case <-changed:
			changed = g.Changed()
			if p, known := g.Upcoming(); known && !p.Same(primary) {
				primary = p
				moved(p)
			}
		case <-timer.C:
			if g.leave(w) {
				return nil, g.refuse(fmt.Errorf("%w (%v)", ErrHoldTimeout, timeout))
			}
		case <-ctx.Done():
			if g.leave(w) {
				return nil, g.refuse(context.Cause(ctx))
			}
			<-w.done
			if w.ticket != nil {
				w.ticket.Release()
			}
			return nil, g.refuse(context.Cause(ctx))
		}
	}
}

// refuse wraps the reason for which a wait ended without a ticket.
func (g *Gate) refuse(err error) error {
	return fmt.Errorf("wait for host group [%s]: %w", g.name, err)
}

// leave removes w from the queue. It reports false if w was already served, in which case w.done is
// closed.
func (g *Gate) leave(w *waiter) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.queue.remove(w)
}

// waiter is one statement that waits. ticket and err are written before done is closed.
type waiter struct {
	size       int64
	need       Need
	since      lease.Instant
	done       chan struct{}
	ticket     *Ticket
	err        error
	prev, next *waiter
	queued     bool
}

// queue is a doubly linked FIFO, so that a waiter can leave in constant time.
type queue struct {
	head, tail *waiter
	len        int
	bytes      int64
}

func (q *queue) push(w *waiter) {
	w.prev, w.queued = q.tail, true
	if q.tail != nil {
		q.tail.next = w
	} else {
		q.head = w
	}
	q.tail = w
	q.len++
	q.bytes += w.size
}

// pop removes and returns the oldest, nil when the queue is empty.
func (q *queue) pop() *waiter {
	w := q.head
	if w != nil {
		q.remove(w)
	}
	return w
}

// remove takes w out and reports whether it was in.
func (q *queue) remove(w *waiter) bool {
	if !w.queued {
		return false
	}
	if w.prev != nil {
		w.prev.next = w.next
	} else {
		q.head = w.next
	}
	if w.next != nil {
		w.next.prev = w.prev
	} else {
		q.tail = w.prev
	}
	w.prev, w.next, w.queued = nil, nil, false
	q.len--
	q.bytes -= w.size
	return true
}
