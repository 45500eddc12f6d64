package gate

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/zerokeeper/zero/transport/lease"
)

// ErrReplaced: the gate names another primary. Statements sent under the ticket have an unknown
// outcome.
var ErrReplaced = errors.New("the primary was replaced")

// reign holds the primary's epoch and the lease. It is immutable, so a ticket check costs one
// atomic load and one clock read.
type reign struct {
	epoch uint64        // rises with each change of primary
	until lease.Instant // end of the lease
}

// clock lets tests replace the time and the timers.
type clock struct {
	now   func() lease.Instant
	after func(time.Duration, func()) *time.Timer
}

var realClock = clock{lease.Now, time.AfterFunc}

// age is never 0. It times what no lease depends on, because the lease's clock takes a system call.
func (g *Gate) age() time.Duration { return time.Since(g.born) + 1 }

// Holder is notified when its ticket ends early: the lease or a pause ends (R12d), the primary changes, or the
// gate is severed. TicketEnded must not block.
type Holder interface{ TicketEnded(*Ticket, error) }

// ErrLeaseOver: no keeper has renewed the lease in time.
var ErrLeaseOver = errors.New("the proxy's lease ended")

// ErrSevered: Sever aborted the work in flight.
var ErrSevered = errors.New("it was severed")

// alive reports whether the lease is live. The caller holds g.mu.
func (g *Gate) alive() bool { return g.clock.now() < g.reign.Load().until }

// Until returns the end of the lease, which may be in the past.
func (g *Gate) Until() lease.Instant { return g.reign.Load().until }

// renew extends the lease and makes sure that a timer watches its end. The caller holds g.mu.
func (g *Gate) renew(until lease.Instant) {
	r := *g.reign.Load()
	if until <= r.until {
		return
	}
	r.until = until
	g.reign.Store(&r)
	if !g.watched {
		g.watched = true
		g.watch()
	}
}

// watch schedules lapse for the current end of the lease. A renewal does not reset the timer,
// because lapse checks again. The caller holds g.mu.
func (g *Gate) watch() {
	g.timer = g.clock.after(min(g.reign.Load().until.Sub(g.clock.now()), lease.Longest), g.lapse)
}

// lapse holds the gate and pauses or ends the tickets if the lease has ended.
func (g *Gate) lapse() {
	g.mu.Lock()
	if g.closed && g.inFlight == 0 {
		g.watched = false
		g.mu.Unlock()
		return
	}
	if g.alive() {
		g.watch()
		g.mu.Unlock()
		return
	}
	g.watched = false
	g.endPassage()
	if g.open {
		g.open = false
		g.publish()
	}
	ended := slices.DeleteFunc(g.holders(), func(t *Ticket) bool { return g.pause(t, UseWrites) })
	g.mu.Unlock()
	tell(ended, ErrLeaseOver) // R12d: abort the work that may not wait
}

// Sever tells the ticket holders to abort, and returns their number. Use Drain to wait for them.
func (g *Gate) Sever() int {
	g.mu.Lock()
	g.sever()
	g.endPassage()
	ended := g.holders()
	g.mu.Unlock()
	tell(ended, ErrSevered)
	return len(ended)
}

// holders returns the tickets in flight that have a Holder. The caller holds g.mu.
func (g *Gate) holders() []*Ticket {
	var held []*Ticket
	for t := g.flight; t != nil; t = t.next {
		if t.holder.Load() != nil {
			held = append(held, t)
		}
	}
	return held
}

// tell notifies the holders. The caller must not hold g.mu, because holders release their tickets.
func tell(ended []*Ticket, why error) {
	for _, t := range ended {
		(*t.holder.Load()).TicketEnded(t, why)
	}
}

// Await waits until a new lease of the same primary makes the ticket valid again (R12c). The error
// is ErrReplaced, ErrHoldTimeout or ctx's cause.
func (t *Ticket) Await(ctx context.Context) error {
	g := t.gate
	timer := time.NewTimer(g.HoldTimeout())
	defer timer.Stop()
	for {
		changed := g.Changed()
		switch {
		case !t.Current():
			return fmt.Errorf("host group [%s]: %w", g.name, ErrReplaced)
		case t.Valid():
			return nil
		}
		select {
		case <-changed:
		case <-timer.C:
			return g.refuse(ErrHoldTimeout)
		case <-ctx.Done():
			return g.refuse(context.Cause(ctx))
		}
	}
}
