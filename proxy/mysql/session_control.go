package mysql

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/zerokeeper/zero/proxy/gate"
	"github.com/zerokeeper/zero/proxy/mysql/internal/backend"
	"github.com/zerokeeper/zero/proxy/mysql/internal/frontend"
	"github.com/zerokeeper/zero/proxy/mysql/internal/link"
	"github.com/zerokeeper/zero/proxy/mysql/internal/state"
)

// control is the part of a session that other goroutines act on: a KILL, a shutdown, the gate at the end of a lease, the
// pool and the sweeper. They never run the session's code. They leave a reason here, and interrupt whatever the session
// waits for by closing a connection, setting a deadline or cancelling a context. The session's goroutine then finds the reason.
type control struct {
	client *frontend.Conn
	stats  *counters

	kills    killWatch
	awaiting atomic.Bool // the server has all that the client sent, and its answer is due
	dumps    atomic.Bool // the client reads the binary log

	// Only the session's goroutine uses these. They describe the work under the current ticket.
	changed  bool // it may have changed or locked rows
	mayPause bool // it waits for an invalid ticket

	// mu guards the fields below.
	mu sync.Mutex

	// Only the session's goroutine writes these, so it reads them without mu.
	userName    string                  // empty until the client has logged in
	backend     *backend.Conn           // the connection to the primary; nil if there is none
	ticket      *gate.Ticket            // held during a write, a transaction or a lock; nil otherwise
	reading     *reading                // the read that runs on a replica; nil if there is none
	wait        context.CancelCauseFunc // ends a wait for the gate or for a server; nil if the session is not waiting
	withholdsOK bool                    // an OK is kept from the client until there is a lease again
	pinned      state.Pin               // why the idle session keeps its pooled connection; empty if it does not

	// Other goroutines write these too.
	idle      idleState
	stop      stopReason
	killing   bool  // a KILL CONNECTION is on its way to the server, so a failed command is not retried
	abortedBy error // why abortWork has ended the ticket's work; nil again once the ticket is released
}

// stopReason is why a session is to end.
type stopReason uint8

const (
	stopNone     stopReason = iota
	stopDrain               // the proxy shuts down: when no transaction is open
	stopSevered             // now: the work in flight is aborted
	stopKilled              // now: KILL CONNECTION
	stopShutdown            // now: the shutdown has run out of time
	stopRemoved             // now: the user is no longer configured
	stopRewound             // now: the host group was rewound
	stopDemoted             // now: this site has become a standby
	stopFrozen              // now: the other site was promoted
	stopReasons             // the number of reasons
)

func (r stopReason) String() string {
	return [stopReasons]string{"none", "shutdown", "severed", "killed", "shutdown", "the user was removed", "the host group was restored in place",
		"this site has become a standby", "this site is frozen"}[r]
}

// immediate reports whether the session ends without finishing its command or transaction.
func (r stopReason) immediate() bool { return r != stopNone && r != stopDrain }

// endsBetweenCommands reports whether the session ends instead of reading its next command.
func (r stopReason) endsBetweenCommands(inTransaction bool) bool {
	return r.immediate() || r == stopDrain && !inTransaction
}

// past is a deadline that interrupts a read or a write at once.
var past = time.Unix(1, 0)

// soon is the deadline for the last message on a connection.
func soon() time.Time { return time.Now().Add(time.Second) }

func (ctl *control) stopped() stopReason {
	ctl.mu.Lock()
	defer ctl.mu.Unlock()
	return ctl.stop
}

// end stops the session from another goroutine, without waiting. With stopDrain the session ends
// when it is idle outside a transaction. Other reasons end the session at once.
func (ctl *control) end(reason stopReason) {
	ctl.mu.Lock()
	defer ctl.mu.Unlock()
	if ctl.stop.immediate() {
		return
	}
	ctl.stop = reason
	if ctl.wait != nil {
		ctl.wait(errStopped)
	}
	if reason == stopDrain {
		switch {
		case ctl.userName == "": // not logged in yet
			_ = ctl.client.Net.SetDeadline(past)
		case ctl.idle.waiting() && ctl.ticket == nil:
			_ = ctl.client.Net.SetReadDeadline(past)
		}
		return
	}
	if ctl.backend != nil {
		_ = ctl.backend.Net.Close()
	}
	ctl.abortRead()
	if ctl.idle.waiting() {
		_ = ctl.client.Net.SetReadDeadline(past)
	} else {
		_ = ctl.client.Net.SetDeadline(soon())
	}
}

// setBackend replaces the server connection. If the session was aborted, setBackend closes b and
// reports false.
func (ctl *control) setBackend(b *backend.Conn) bool {
	ctl.mu.Lock()
	defer ctl.mu.Unlock()
	if ctl.stop.immediate() {
		b.Close()
		return false
	}
	ctl.backend = b
	return true
}

// takeBackend removes the server connection, so that no other goroutine can find it any more.
func (ctl *control) takeBackend() *backend.Conn {
	ctl.mu.Lock()
	defer ctl.mu.Unlock()
	b := ctl.backend
	ctl.backend, ctl.pinned = nil, state.Pin{}
	return b
}

// holdTicket stores the ticket for the next command. From now on the gate may call TicketEnded.
func (ctl *control) holdTicket(t *gate.Ticket) {
	ctl.mu.Lock()
	ctl.ticket = t
	ctl.mu.Unlock()
	ctl.changed, ctl.mayPause = false, false
	t.Tell(ctl)
	ctl.stats.inFlight.Add(1)
}

// releaseTicket gives the ticket back, if there is one.
func (ctl *control) releaseTicket() {
	if ctl.ticket == nil {
		return
	}
	ctl.mu.Lock()
	t := ctl.ticket
	ctl.ticket = nil
	if ctl.abortedBy != nil { // also replace abortWork's deadlines
		ctl.abortedBy = nil
		ctl.client.ReadBy, ctl.client.WriteBy = time.Time{}, time.Time{}
		if ctl.backend != nil {
			ctl.backend.ReadBy = time.Time{}
		}
	}
	ctl.mu.Unlock()
	t.Release()
	ctl.stats.inFlight.Add(-1)
}

// String names the session in reports of work in flight. KILL accepts the id.
func (ctl *control) String() string {
	ctl.mu.Lock()
	defer ctl.mu.Unlock()
	return fmt.Sprintf("connection %d of %s from %s", ctl.client.ID, ctl.userName, ctl.client.Remote)
}

// beginWait registers a wait that a KILL or a shutdown can cancel. The caller must call done
// afterwards.
func (ctl *control) beginWait(ctx context.Context) (_ context.Context, done func(), _ error) {
	ctx, cancel := context.WithCancelCause(ctx)
	ctl.mu.Lock()
	defer ctl.mu.Unlock()
	if ctl.stop != stopNone {
		cancel(nil)
		return nil, nil, errStopped
	}
	ctl.wait = cancel
	return ctx, func() {
		ctl.mu.Lock()
		ctl.wait = nil
		ctl.mu.Unlock()
		cancel(nil)
	}, nil
}

// pause waits for d, or until the gate g changes. g may be nil. pause fails if the client has gone meanwhile.
func (ctl *control) pause(ctx context.Context, g *gate.Gate, d time.Duration) error {
	ctx, done, err := ctl.beginWait(ctx)
	if err != nil {
		return err
	}
	defer done()
	var changed <-chan struct{}
	if g != nil {
		changed = g.Changed()
	}
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-timer.C:
	case <-changed:
	case <-ctx.Done():
		return context.Cause(ctx)
	}
	done() // a KILL QUERY can cancel ctx between the select and this call
	if why := context.Cause(ctx); errors.Is(why, errQueryKilled) {
		return why
	}
	if link.Gone(ctl.client.Net) {
		return errClientGone
	}
	return nil
}
