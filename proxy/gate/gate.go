package gate

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/zerokeeper/zero/transport/lease"
)

// Primary names the writable datasource of a host group.
type Primary struct {
	Index      int    // position in the group's list of writable datasources
	Address    string // host:port
	Generation uint64 // of the commit that made it primary
}

// Same reports whether p and q are one server in one reign. It ignores the index, so that
// reordering the configuration moves no session.
func (p Primary) Same(q Primary) bool { return p.Address == q.Address && p.Generation == q.Generation }

// Gate is the gate of one host group. Its methods may be called from any goroutine.
type Gate struct {
	name string

	mu       sync.Mutex
	cfg      Config
	open     bool
	known    bool
	closed   bool
	primary  Primary
	expected Primary // see Expect; zero: none
	inFlight int
	admitted uint64 // tickets issued ever; the last one's Order
	queue    queue
	empty    chan struct{} // closed when only stopped readers are in flight; nil: no Drain waits
	changed  chan struct{} // closed and replaced at every change of primary, open or closed
	flight   *Ticket       // the tickets in flight, a list
	timer    *time.Timer   // at the end of the lease, or before
	watched  bool          // the timer is set
	severed  severed
	past     past
	pauses   pauses
	passage  passage
	openings uint64 // how often the held gate was opened

	readsHeld atomic.Bool // changed under mu
	fence     atomic.Bool // see ExpectFence

	clock clock
	born  time.Time
	reign atomic.Pointer[reign] // replaced under mu
	view  atomic.Pointer[view]
}

// view is what Current returns, readable without the lock.
type view struct {
	primary     Primary
	open, known bool
}

// New returns the gate of the named host group: held, with no primary.
func New(name string, cfg Config) (*Gate, error) {
	if err := cfg.Validate(); err != nil {
		return nil, fmt.Errorf("host group [%s]: %w", name, err)
	}
	g := &Gate{name: name, cfg: cfg.withDefaults(), changed: make(chan struct{}), clock: realClock, born: time.Now()}
	g.view.Store(&view{})
	g.reign.Store(&reign{})
	return g, nil
}

// Name is the host group's name.
func (g *Gate) Name() string { return g.name }

// Configure replaces the bounds. Current waiters keep their timeouts.
func (g *Gate) Configure(cfg Config) error {
	if err := cfg.Validate(); err != nil {
		return fmt.Errorf("host group [%s]: %w", g.name, err)
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	g.cfg = cfg.withDefaults()
	return nil
}

// Hold makes new statements wait, also after LetThrough. The work in flight continues.
func (g *Gate) Hold() {
	g.mu.Lock()
	defer g.mu.Unlock()
	admitted := g.open || g.passage.lets != PassNothing
	g.endPassage()
	if admitted {
		g.open = false
		g.publish()
	}
}

// HoldReads says whether statements that need no ticket should wait too. Those who wait watch Changed.
func (g *Gate) HoldReads(on bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.readsHeld.Swap(on) != on {
		g.publish()
	}
}

// ReadsHeld returns the last value of HoldReads.
func (g *Gate) ReadsHeld() bool { return g.readsHeld.Load() }

// ExpectFence says whether a switch holds the gate, so that its servers may be read-only for a moment. Open ends the expectation.
func (g *Gate) ExpectFence(on bool) { g.fence.Store(on) }

// FenceExpected returns the last value of ExpectFence.
func (g *Gate) FenceExpected() bool { return g.fence.Load() }

// Drain returns nil once the gate is held and nothing is in flight, except the readers of SeverWrites. Otherwise it returns a
// *DrainError with ctx's error, ErrOpen or ErrClosed.
func (g *Gate) Drain(ctx context.Context) error {
	for {
		g.mu.Lock()
		err := error(nil)
		switch {
		case g.closed:
			err = ErrClosed
		case g.open, g.passage.lets != PassNothing:
			err = ErrOpen
		case g.drained():
			g.mu.Unlock()
			return nil
		default:
			err = ctx.Err()
		}
		if err != nil {
			left := g.inFlight
			g.mu.Unlock()
			return &DrainError{Group: g.name, Left: left, Err: err}
		}
		if g.empty == nil {
			g.empty = make(chan struct{})
		}
		empty, changed := g.empty, g.changed
		g.mu.Unlock()
		select {
		case <-empty:
		case <-changed:
		case <-ctx.Done():
		}
	}
}

// SetPrimary sets the primary of a held gate, and invalidates the tickets of another primary. The
// caller must refuse stale stamps. On an open gate SetPrimary fails with ErrOpen, unless p is the
// Same primary.
func (g *Gate) SetPrimary(p Primary) error {
	ended, err := g.appoint(p)
	tell(ended, ErrReplaced)
	return err
}

func (g *Gate) appoint(p Primary) ([]*Ticket, error) {
	g.mu.Lock()
	defer g.mu.Unlock()
	switch {
	case g.closed:
		return nil, fmt.Errorf("set primary of host group [%s]: %w", g.name, ErrClosed)
	case g.known && g.primary == p:
		return nil, nil
	case g.open && !g.primary.Same(p):
		return nil, fmt.Errorf("set primary of host group [%s] to %s: %w: hold it first", g.name, p.Address, ErrOpen)
	}
	ended := g.setPrimary(p)
	g.publish()
	return ended, nil
}

// Open makes p the primary and admits statements until the lease ends, starting with the waiters in
// order. On an open gate, the same primary only renews the lease, and another primary gives
// ErrOpen. A lease never becomes shorter. An expired lease gives ErrLeaseOver.
func (g *Gate) Open(p Primary, until lease.Instant) error {
	ended, err := g.reopen(p, until)
	tell(ended, ErrReplaced)
	return err
}

func (g *Gate) reopen(p Primary, until lease.Instant) (ended []*Ticket, err error) {
	g.mu.Lock()
	defer g.mu.Unlock()
	switch {
	case g.closed:
		return nil, fmt.Errorf("open host group [%s]: %w", g.name, ErrClosed)
	case g.open && !g.primary.Same(p):
		return nil, fmt.Errorf("open host group [%s] with %s: %w with %s: hold it first",
			g.name, p.Address, ErrOpen, g.primary.Address)
	case max(until, g.reign.Load().until) <= g.clock.now():
		return nil, fmt.Errorf("open host group [%s]: %w", g.name, ErrLeaseOver)
	}
	nobodyWaits := g.alive() && g.queue.len == 0 && g.pauses.tickets == 0
	g.renew(until)
	if g.open && g.primary == p && nobodyWaits {
		return nil, nil
	}
	ended = g.setPrimary(p)
	g.open = true
	g.openings++
	g.fence.Store(false)
	g.restored()
	g.resume()
	for w := g.queue.pop(); w != nil; w = g.queue.pop() {
		w.ticket = g.issue()
		close(w.done)
	}
	g.publish()
	return ended, nil
}

// Close refuses all current and future waiters with ErrClosed. It does not invalidate tickets.
func (g *Gate) Close() {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.closed {
		return
	}
	g.closed, g.open = true, false
	g.endPassage()
	if g.inFlight == 0 && g.timer != nil {
		g.timer.Stop()
	}
	for w := g.queue.pop(); w != nil; w = g.queue.pop() {
		w.err = ErrClosed
		close(w.done)
	}
	g.publish()
}

// Current returns the primary, whether the gate is open, and whether there is a primary at all. Reads go to the
// primary whenever it is known, unless ReadsHeld.
func (g *Gate) Current() (p Primary, open, known bool) {
	v := g.view.Load()
	return v.primary, v.open, v.known
}

// Changed returns a channel that is closed when the result of Current changes, or at Close. Call
// Changed before Current, to miss no change.
func (g *Gate) Changed() <-chan struct{} {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.changed
}

// InFlight returns the number of tickets not yet released.
func (g *Gate) InFlight() int {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.inFlight
}

// Held returns how many statements wait, and their bytes.
func (g *Gate) Held() (waiters int, bytes int64) {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.queue.len, g.queue.bytes
}

// HoldTimeout returns the time that one statement waits at most.
func (g *Gate) HoldTimeout() time.Duration {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.cfg.HoldTimeout
}

// setPrimary replaces the primary. It returns the tickets that became invalid, whose holders the
// caller must notify. The caller holds g.mu.
func (g *Gate) setPrimary(p Primary) (ended []*Ticket) {
	if g.known && !g.primary.Same(p) {
		g.past.moved = time.Now()
	}
	if !g.known || !g.primary.Same(p) {
		r := *g.reign.Load()
		r.epoch++
		g.reign.Store(&r)
		ended = g.holders()
	}
	g.primary, g.known, g.expected = p, true, Primary{}
	g.endPassage()
	return ended
}

// publish updates the view and wakes the watchers. The caller holds g.mu.
func (g *Gate) publish() {
	g.view.Store(&view{primary: g.primary, open: g.open, known: g.known && !g.closed})
	close(g.changed)
	g.changed = make(chan struct{})
}

// issue creates a ticket. The caller holds g.mu and has checked that the gate admits.
func (g *Gate) issue() *Ticket {
	g.inFlight++
	g.admitted++
	t := &Ticket{gate: g, primary: g.primary, epoch: g.reign.Load().epoch, order: g.admitted, next: g.flight}
	if t.next != nil {
		t.next.prev = t
	}
	g.flight = t
	return t
}
