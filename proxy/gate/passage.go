package gate

import (
	"context"
	"errors"
	"time"
)

// Passage says which statements a held gate lets through. Each value includes the ones before it.
type Passage uint8

const (
	PassNothing Passage = iota
	// PassSingles lets through statements that leave nothing open.
	PassSingles
	// PassNewcomers also lets a transaction begin, unless the caller's previous one has stalled this drain.
	PassNewcomers
	PassEverything
)

// ErrNoPassage: the gate lets nothing through, because it was held again, opened or has no lease.
var ErrNoPassage = errors.New("the gate lets no held statement through")

// stalledAfter is the rest from which a ticket counts as a cause of a stalled drain.
const stalledAfter = 100 * time.Millisecond

// passage is the state of LetThrough.
type passage struct {
	lets    Passage
	upTo    uint64        // Order of the newest ticket that the passage waits for
	awaited int           // those still in flight
	over    chan struct{} // closed when awaited is 0, or the passage ends; nil: closed
}

// LetThrough makes a held gate admit some statements, starting with the waiters in order. They may be what the work in flight
// waits for. When that work has ended, only single statements pass. The passage ends with Hold, Sever, Open, another primary or
// the lease. Drain fails meanwhile. LetThrough returns how many waiters it has admitted.
func (g *Gate) LetThrough(lets Passage) (int, error) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.closed || g.open || !g.known || !g.alive() {
		return 0, g.refuse(ErrNoPassage)
	}
	g.endPassage()
	g.passage, g.expected = passage{lets: lets, upTo: g.admitted, awaited: g.inFlight}, Primary{}
	if g.inFlight > 0 {
		g.passage.over = make(chan struct{})
	}
	for t, now := g.flight, g.age(); t != nil; t = t.next {
		if t.rested(now) >= stalledAfter {
			t.stalled = g.openings + 1
		}
	}
	n := 0
	for w := g.queue.head; w != nil; {
		next := w.next
		if g.passes(w.need) {
			g.queue.remove(w)
			w.ticket = g.issue()
			close(w.done)
			n++
		}
		w = next
	}
	g.publish()
	return n, nil
}

// Passing reports whether the held gate lets statements through. Changed reports a Hold that ends this.
func (g *Gate) Passing() bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.passage.lets != PassNothing
}

// AwaitPassage returns nil once the work has ended that was in flight at LetThrough. Otherwise it returns a *DrainError with
// ctx's error or ErrNoPassage.
func (g *Gate) AwaitPassage(ctx context.Context) error {
	for {
		g.mu.Lock()
		p, left := g.passage, g.inFlight
		g.mu.Unlock()
		switch {
		case p.lets == PassNothing:
			return &DrainError{Group: g.name, Left: left, Err: ErrNoPassage}
		case p.awaited == 0:
			return nil
		}
		select {
		case <-p.over:
		case <-ctx.Done():
			return &DrainError{Group: g.name, Left: p.awaited, Err: ctx.Err()}
		}
	}
}

// passes reports whether the passage admits a statement. The caller holds g.mu.
func (g *Gate) passes(n Need) bool {
	switch lets := g.passage.lets; {
	case lets == PassNothing || !g.alive(): // R35: only under a live lease, and in one critical section with the count
		return false
	case n.Single || lets == PassEverything:
		return true
	default:
		return lets == PassNewcomers && (n.After == nil || n.After.gate != g || n.After.stalled != g.openings+1)
	}
}

// passed notes the end of a ticket. The caller holds g.mu.
func (g *Gate) passed(t *Ticket) {
	p := &g.passage
	if p.over == nil || t.order > p.upTo {
		return
	}
	if p.awaited--; p.awaited == 0 {
		close(p.over)
		p.lets, p.over = PassSingles, nil // the caller's next transaction would stall the drain again
	}
}

// endPassage lets nothing more through. The caller holds g.mu.
func (g *Gate) endPassage() {
	if g.passage.over != nil {
		close(g.passage.over)
	}
	g.passage = passage{}
}
