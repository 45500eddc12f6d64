package gate

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/zerokeeper/zero/transport/lease"
)

// Flight is a ticket that a drain would wait for.
type Flight struct {
	Holder string // from fmt.Stringer; empty if the holder has no name
	For    time.Duration
}

// Flights returns the oldest tickets, oldest first. most limits their number, and least is their
// minimum age. Call Flights regularly: a ticket's age counts from the first call that sees it,
// which saves a clock read for each ticket.
func (g *Gate) Flights(most int, least time.Duration) []Flight { return g.flights(most, least, false) }

// LockHolders is Flights for the tickets whose holders have a named lock.
func (g *Gate) LockHolders(most int, least time.Duration) []Flight {
	return g.flights(most, least, true)
}

func (g *Gate) flights(most int, least time.Duration, locks bool) []Flight {
	g.mu.Lock()
	now := g.clock.now()
	var oldest []*Ticket
	var since []lease.Instant
	for t := g.flight; t != nil; t = t.next { // the newest first
		if t.found == 0 {
			t.found = now
		}
		if time.Duration(now-t.found) >= least && (!locks || t.lock.Load()) {
			oldest, since = append(oldest, t), append(since, t.found)
		}
	}
	g.mu.Unlock()
	var list []Flight
	for i, t := range slices.Backward(oldest) {
		if len(list) == most {
			break
		}
		f := Flight{For: time.Duration(now - since[i])}
		if h := t.holder.Load(); h != nil {
			if named, ok := (*h).(fmt.Stringer); ok {
				f.Holder = named.String()
			}
		}
		list = append(list, f)
	}
	return list
}

// Backlog holds the longest waits at a gate.
type Backlog struct {
	InFlight time.Duration // of a ticket, counted as in Flights
	Rest     time.Duration // of a ticket's holder for its client
	Held     time.Duration // of a statement for its ticket
}

// Backlog returns the longest waits that are going on.
func (g *Gate) Backlog() (b Backlog) {
	g.mu.Lock()
	defer g.mu.Unlock()
	now, age := g.clock.now(), g.age()
	for t := g.flight; t != nil; t = t.next {
		if t.found == 0 {
			t.found = now
		}
		b.InFlight, b.Rest = max(b.InFlight, now.Sub(t.found)), max(b.Rest, t.rested(age))
	}
	if w := g.queue.head; w != nil {
		b.Held = now.Sub(w.since)
	}
	return b
}

// ErrLockOutlasted: EndLockHolders aborted the holder of a named lock.
var ErrLockOutlasted = errors.New("its lock outlasted the drain of a switch, and the operator chose to close such sessions")

// EndLockHolders tells the holders of named locks to abort, and returns their number. least is their minimum age, as in Flights.
func (g *Gate) EndLockHolders(least time.Duration) int {
	g.mu.Lock()
	now := g.clock.now()
	ended := slices.DeleteFunc(g.holders(), func(t *Ticket) bool {
		return !t.lock.Load() || least > 0 && (t.found == 0 || now.Sub(t.found) < least)
	})
	for _, t := range ended {
		t.lock.Store(false) // the next call does not count it again
	}
	g.mu.Unlock()
	tell(ended, ErrLockOutlasted)
	return len(ended)
}
