package gate

import (
	"time"

	"github.com/zerokeeper/zero/transport/lease"
)

// A paused ticket is invalid, but its holder keeps its server connection. The ticket is valid again when the same primary
// reopens, and ends with another primary or at its bound (R12d).

// Use says what a ticket's holder has on the server.
type Use uint32

const (
	// UseNothing is work that starts over at no cost. It is never paused.
	UseNothing Use = iota
	// UseReads is a transaction that has nothing to commit.
	UseReads
	// UseLocks is a transaction with changes, or a named lock. Other clients may wait for it.
	UseLocks
	// UseWrites is a running write or a table's write lock. read_only=1 waits for it.
	UseWrites
)

// readersPause bounds the pause of UseReads, which blocks neither a fence nor a row.
const readersPause = time.Minute

// pauses is a gate's record of its paused tickets.
type pauses struct {
	upTo  Use
	bound time.Duration

	tickets int // paused and not released
	stopped int // those of them that Drain does not wait for
}

// Uses declares the holder's work. Declare a write before the check of Valid that precedes its sending.
func (t *Ticket) Uses(u Use) { t.use.Store(uint32(u)) }

// PausedAt returns when the ticket was paused, or 0 if it was not or its primary has reopened since.
func (t *Ticket) PausedAt() lease.Instant { return lease.Instant(t.pausedAt.Load()) }

// Tolerate says which work the end of a lease pauses instead of ending it, and for how long. Readers get a minute. A new gate
// pauses nothing.
func (g *Gate) Tolerate(upTo Use, bound time.Duration) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.pauses.upTo, g.pauses.bound = upTo, bound
}

// Paused returns the number of tickets in flight that are paused, or were when they ended.
func (g *Gate) Paused() int {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.pauses.tickets
}

// SeverWrites is Sever for a switch that may be rolled back. It only pauses the readers, and Drain does not wait for them.
func (g *Gate) SeverWrites() int {
	g.mu.Lock()
	g.sever()
	ended := g.stopForSwitch()
	g.mu.Unlock()
	tell(ended, ErrSevered)
	return len(ended)
}

// StopPaused lets a planned switch drain a gate without a lease, whose work cannot finish. It treats that work as SeverWrites does.
func (g *Gate) StopPaused() {
	var ended []*Ticket
	g.mu.Lock()
	if !g.alive() && g.pauses.tickets > 0 {
		ended = g.stopForSwitch()
	}
	g.mu.Unlock()
	tell(ended, ErrLeaseOver)
}

// stopForSwitch returns the tickets that must end. The caller holds g.mu.
func (g *Gate) stopForSwitch() (ended []*Ticket) {
	g.endPassage()
	for _, t := range g.holders() {
		if !g.pause(t, UseReads) {
			ended = append(ended, t)
		} else if !t.stopped {
			t.stopped = true
			g.pauses.stopped++
		}
	}
	return ended
}

// pause reports whether t may wait for its primary, and then pauses it. The caller holds g.mu.
func (g *Gate) pause(t *Ticket, upTo Use) bool {
	mayWait := func(u Use) bool { return u != UseNothing && u <= min(upTo, g.pauses.upTo) }
	if g.closed || !t.Current() || !mayWait(Use(t.use.Load())) {
		return false
	}
	if t.expiry != nil {
		return true
	}
	at := g.clock.now()
	t.pausedAt.Store(int64(at))
	use, bound := Use(t.use.Load()), g.pauses.bound // read again: a write that has found the ticket valid is declared by now
	if use == UseReads {
		bound = readersPause
	}
	g.pauses.tickets++
	t.expiry = g.clock.after(bound, func() {
		if t.PausedAt() == at {
			tell([]*Ticket{t}, ErrLeaseOver)
		}
	})
	return mayWait(use)
}

// resume ends the pauses of the current primary's tickets. The caller holds g.mu.
func (g *Gate) resume() {
	for t := g.flight; t != nil && g.pauses.tickets > 0; t = t.next {
		if t.Current() {
			g.pauses.forget(t)
			t.pausedAt.Store(0)
		}
	}
}

func (p *pauses) forget(t *Ticket) {
	if t.expiry == nil {
		return
	}
	t.expiry.Stop()
	p.tickets--
	if t.stopped {
		p.stopped--
	}
	t.expiry, t.stopped = nil, false
}
