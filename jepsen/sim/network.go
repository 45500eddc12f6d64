package sim

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
)

var (
	errRefused     = errors.New("sim: connection refused")
	errUnreachable = errors.New("sim: no route to host")
)

// baseDelay bounds the delay of a message on a healthy link.
const baseDelay = 2 * time.Millisecond

// network connects the nodes 0 … n-1 in memory. Each direction of each pair is
// a link of its own.
type network struct {
	links [][]*link // from, to

	mu        sync.Mutex
	listeners map[string]*listener
	conns     map[*simnet.Conn]route // both ends
	cuts      map[int]cut            // in force, by number
	nextCut   int
	changed   chan struct{} // closed and replaced when cuts change
}

// link is one direction between two nodes.
type link struct {
	from, to int
	blocked  atomic.Bool  // what is sent waits, as in TCP, until the link heals
	refused  atomic.Bool  // new connections fail at once
	maxDelay atomic.Int64 // nanoseconds
	rate     int64        // bytes a second of each connection; 0: they take no time

	mu  sync.Mutex
	rng *rand.Rand
}

// Blocked implements simnet.Link.
func (l *link) Blocked() bool { return l.blocked.Load() }

// Transit implements simnet.Link.
func (l *link) Transit(bytes int) (sending, delay time.Duration) {
	if l.rate > 0 {
		sending = time.Duration(bytes) * time.Second / time.Duration(l.rate)
	}
	return sending, l.delay()
}

// route holds the links on which one end of a connection writes and reads.
type route struct{ out, in *link }

// address is a node's host:port.
type address string

func (address) Network() string  { return "sim" }
func (a address) String() string { return string(a) }

// cut selects dead links. Data on them waits for the heal. With reset, connections break instead.
type cut struct {
	dead  func(from, to int) bool
	reset bool
}

func newNetwork(n int, seed uint64) *network {
	w := &network{
		listeners: make(map[string]*listener), conns: make(map[*simnet.Conn]route),
		cuts: make(map[int]cut), changed: make(chan struct{}),
	}
	for from := range n {
		row := make([]*link, n)
		for to := range n {
			row[to] = &link{from: from, to: to, rng: rand.New(rand.NewPCG(seed, uint64(from*n+to)))}
			row[to].maxDelay.Store(int64(baseDelay))
		}
		w.links = append(w.links, row)
	}
	return w
}

// delay is how long the next message takes.
func (l *link) delay() time.Duration {
	l.mu.Lock()
	defer l.mu.Unlock()
	limit := l.maxDelay.Load()
	return time.Duration(limit/10 + l.rng.Int64N(limit))
}

// slow bounds the delay on every link.
func (w *network) slow(limit time.Duration) {
	for _, row := range w.links {
		for _, l := range row {
			l.maxDelay.Store(int64(limit))
		}
	}
}

// throttle limits a node's bandwidth in both directions. Call it before any traffic.
func (w *network) throttle(node int, rate int64) {
	for from, row := range w.links {
		for to, l := range row {
			if (from == node) != (to == node) {
				l.rate = rate
			}
		}
	}
}

// cut starts a cut and returns its number for heal.
func (w *network) cut(c cut) int {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.nextCut++
	w.cuts[w.nextCut] = c
	w.settle()
	return w.nextCut
}

// heal ends a cut; 0 ends all.
func (w *network) heal(number int) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if number == 0 {
		clear(w.cuts)
	}
	delete(w.cuts, number)
	w.settle()
}

// settle applies the cuts to the links.
func (w *network) settle() {
	for from, row := range w.links {
		for to, l := range row {
			blocked, reset := false, false
			for _, c := range w.cuts {
				if c.dead(from, to) {
					blocked, reset = true, reset || c.reset
				}
			}
			l.blocked.Store(blocked)
			l.refused.Store(reset)
		}
	}
	for c, r := range w.conns {
		if c.Ended() {
			delete(w.conns, c)
			continue
		}
		if r.out.refused.Load() || r.in.refused.Load() {
			c.Reset()
			delete(w.conns, c)
			continue
		}
		c.LinksChanged()
	}
	close(w.changed)
	w.changed = make(chan struct{})
}

// breakSome resets each connection with the probability p.
func (w *network) breakSome(rng *rand.Rand, p float64) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for c := range w.conns {
		if rng.Float64() < p {
			c.Reset()
		}
	}
}

// crashed breaks a node's connections and closes its listener. A peer behind a cut notices only after the heal.
func (w *network) crashed(node int, at string) {
	w.mu.Lock()
	l := w.listeners[at]
	for c, r := range w.conns {
		if r.out.from == node { // its own end
			c.Crash()
		}
	}
	w.mu.Unlock()
	if l != nil {
		_ = l.Close() // of a listener: never fails
	}
}

// listen opens a node's address.
func (w *network) listen(node int, at string) (*listener, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.listeners[at] != nil {
		return nil, fmt.Errorf("listen at %s: it is in use", at)
	}
	l := &listener{net: w, node: node, at: address(at), incoming: make(chan *simnet.Conn), closed: make(chan struct{})}
	w.listeners[at] = l
	return l, nil
}

// pass waits for one round trip. On a blocked link it waits for the heal or for ctx.
func (w *network) pass(ctx context.Context, from, to int) error {
	there, back := w.links[from][to], w.links[to][from]
	if err := sleep(ctx, there.delay()+back.delay()); err != nil {
		return err
	}
	for {
		w.mu.Lock()
		changed := w.changed
		w.mu.Unlock()
		switch {
		case there.refused.Load() || back.refused.Load():
			return errUnreachable
		case !there.blocked.Load() && !back.blocked.Load():
			return nil
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// dial connects a node to an address.
func (w *network) dial(ctx context.Context, from int, at string) (net.Conn, error) {
	w.mu.Lock()
	l := w.listeners[at]
	w.mu.Unlock()
	if l == nil {
		return nil, errRefused
	}
	if err := w.pass(ctx, from, l.node); err != nil {
		return nil, fmt.Errorf("dial %s: %w", at, err)
	}
	there, back := w.links[from][l.node], w.links[l.node][from]
	near, far := simnet.Pipe(address(fmt.Sprint("node", from)), l.at, there, back)
	select {
	case l.incoming <- far:
	case <-l.closed:
		return nil, errRefused
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.conns[near], w.conns[far] = route{out: there, in: back}, route{out: back, in: there}
	return near, nil
}

// listener accepts what is dialed to one address.
type listener struct {
	net      *network
	node     int
	at       address
	incoming chan *simnet.Conn
	closed   chan struct{}
	once     sync.Once
}

func (l *listener) Accept() (net.Conn, error) {
	select {
	case c := <-l.incoming:
		return c, nil
	case <-l.closed:
		return nil, net.ErrClosed
	}
}

func (l *listener) Close() error {
	l.once.Do(func() {
		close(l.closed)
		l.net.mu.Lock()
		defer l.net.mu.Unlock()
		if l.net.listeners[string(l.at)] == l {
			delete(l.net.listeners, string(l.at))
		}
	})
	return nil
}

func (l *listener) Addr() net.Addr { return l.at }

// sleep waits for d or until ctx ends.
func sleep(ctx context.Context, d time.Duration) error {
	t := time.NewTimer(d)
	defer t.Stop()
	select {
	case <-t.C:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}
