package gate

import (
	"sync/atomic"
	"time"

	"github.com/zerokeeper/zero/transport/lease"
)

// Ticket permits one statement or one transaction on its primary.
type Ticket struct {
	gate     *Gate
	primary  Primary
	epoch    uint64
	order    uint64
	released atomic.Bool
	holder   atomic.Pointer[Holder]
	restedAt atomic.Int64 // the gate's age; 0: a statement runs
	lock     atomic.Bool
	use      atomic.Uint32 // a Use
	pausedAt atomic.Int64  // a lease.Instant

	expiry  *time.Timer // ends the pause, guarded by the gate's mu; nil: not paused
	stopped bool        // Drain does not wait for it; likewise

	prev, next *Ticket       // in the gate's list, guarded by its mu
	found      lease.Instant // when Flights first saw it, guarded by the gate's mu; 0: never
	stalled    uint64        // 1 + the gate's openings when it stalled a drain, guarded by the gate's mu; 0: never
}

// Primary returns the primary that the ticket was issued for.
func (t *Ticket) Primary() Primary { return t.primary }

// Order returns the ticket's serial number at its gate, from 1.
func (t *Ticket) Order() uint64 { return t.order }

// Valid reports whether the gate still names the ticket's primary under a live lease, and has not paused the ticket. Check it
// before each packet to the primary (R12b), and between reading and relaying an OK (R12c). An
// invalid ticket permits no sending. If Current is true, a new lease can make the ticket valid
// again: see Await.
func (t *Ticket) Valid() bool {
	r := t.gate.reign.Load()
	return r.epoch == t.epoch && t.gate.clock.now() < r.until && t.PausedAt() == 0
}

// Current reports whether the gate still names the ticket's primary, with a lease or without.
func (t *Ticket) Current() bool { return t.gate.reign.Load().epoch == t.epoch }

// Tell registers h for an early end of the ticket. An earlier end may be missed, so check Valid
// after Tell.
func (t *Ticket) Tell(h Holder) { t.holder.Store(&h) }

// Rest says that the holder keeps the ticket and waits for its client. lock means that it holds a named lock.
func (t *Ticket) Rest(lock bool) {
	t.restedAt.Store(int64(t.gate.age()))
	t.lock.Store(lock)
}

// Work ends a Rest.
func (t *Ticket) Work() { t.restedAt.Store(0) }

// rested returns the length of the holder's current rest. now is the gate's age.
func (t *Ticket) rested(now time.Duration) time.Duration {
	if at := t.restedAt.Load(); at != 0 {
		return now - time.Duration(at)
	}
	return 0
}

// Release returns the ticket. Further calls do nothing.
func (t *Ticket) Release() {
	if t.released.Swap(true) {
		return
	}
	g := t.gate
	g.mu.Lock()
	defer g.mu.Unlock()
	if t.prev != nil {
		t.prev.next = t.next
	} else {
		g.flight = t.next
	}
	if t.next != nil {
		t.next.prev = t.prev
	}
	t.prev, t.next = nil, nil
	g.inFlight--
	g.passed(t)
	g.pauses.forget(t)
	if g.inFlight == g.pauses.stopped && g.empty != nil {
		close(g.empty)
		g.empty = nil
	}
}
