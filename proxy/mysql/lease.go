package mysql

import (
	"errors"
	"fmt"
	"time"

	"github.com/zerokeeper/zero/proxy/gate"
	"github.com/zerokeeper/zero/proxy/mysql/internal/backend"
	"github.com/zerokeeper/zero/proxy/mysql/internal/frontend"
	"github.com/zerokeeper/zero/proxy/mysql/internal/link"
	"github.com/zerokeeper/zero/proxy/mysql/packet"
)

// answerGrace is the time to finish reading an answer that began to arrive before the lease ended.
// The answer is then kept (R12c).
const answerGrace = 100 * time.Millisecond

var (
	// errInvalidTicket: the gate names another primary, so the old primary's answer must not be
	// trusted.
	errInvalidTicket = errors.New("the primary was replaced while the statement ran")
	errLeaseOver     = errors.New("the proxy's lease ended")
	errServerGone    = errors.New("the server closed the connection")
)

// maySend checks the ticket before each packet of a write or a transaction (R12b).
func (ctl *control) maySend() error {
	// R12b: the lease is live and the primary is unchanged.
	if ctl.ticket == nil || ctl.ticket.Valid() {
		return nil
	}
	return whyInvalid(ctl.ticket)
}

func whyInvalid(t *gate.Ticket) error {
	if t.Current() {
		return errLeaseOver
	}
	return errInvalidTicket
}

// mayRelay checks the ticket between reading an OK and relaying it (R12c). Without a lease, the OK
// of a write or COMMIT waits for a new lease of the same primary. An OK inside a transaction waits
// only as long as that transaction is paused (R12d).
func (s *session) mayRelay(b *backend.Conn, inTransaction bool) error {
	ctl := &s.ctl
	if ctl.ticket == nil || ctl.ticket.Valid() || !leases {
		return nil
	}
	if err := whyInvalid(ctl.ticket); err != errLeaseOver {
		return err
	}
	if inTransaction {
		return s.awaitLease()
	}
	// R12c: keep the OK.
	ctl.setKept(true) // before the wait: abortWork spares a kept OK
	defer ctl.setKept(false)
	ctx, done, err := ctl.beginWait(s.srv.ctx)
	if err != nil {
		return errLeaseOver
	}
	defer done()
	ctl.stats.kept.Add(1)
	switch err := ctl.ticket.Await(ctx); {
	case errors.Is(err, gate.ErrReplaced):
		return errInvalidTicket
	case err != nil:
		return fmt.Errorf("%w: %v", errLeaseOver, err) // not wrapped: a KILL QUERY has not undone the commit
	}
	// Replace the deadlines that abortWork has set.
	b.ReadBy, ctl.client.ReadBy, ctl.client.WriteBy = time.Time{}, time.Time{}, time.Time{}
	return nil
}

func (ctl *control) setKept(on bool) {
	ctl.mu.Lock()
	defer ctl.mu.Unlock()
	ctl.withholdsOK = on
}

// TicketEnded aborts the session's work in flight. The gate calls it when the lease or a pause ends (R12d),
// the primary changes, or the gate is severed.
func (ctl *control) TicketEnded(t *gate.Ticket, why error) {
	if !leases && errors.Is(why, gate.ErrLeaseOver) {
		return
	}
	ctl.mu.Lock()
	defer ctl.mu.Unlock()
	if ctl.ticket == t {
		ctl.abortWork(why)
	}
}

// abortWork closes the server connection of the work in flight. The session's goroutine then sends the
// error and releases the ticket. At the end of a lease, an arriving answer gets answerGrace. The
// caller holds mu.
func (ctl *control) abortWork(why error) {
	over := errors.Is(why, gate.ErrLeaseOver)
	if ctl.withholdsOK && over {
		return // the kept OK waits for a new lease
	}
	ctl.abortedBy = why
	if ctl.wait != nil { // for a connection, or with a kept answer
		ctl.wait(why)
	}
	if ctl.backend == nil {
		return
	}
	switch nc := ctl.backend.Net; { // R12d: the server must not continue the work
	case !ctl.idle.waiting() && over && link.PeekSocket(nc) == link.PeekData:
		_ = nc.SetReadDeadline(time.Now().Add(answerGrace))
	default:
		_ = nc.Close()
	}
	_ = ctl.client.Net.SetReadDeadline(past) // wakes an idle transaction or a file upload
	if !ctl.idle.waiting() {
		_ = ctl.client.Net.SetWriteDeadline(soon())
	}
}

// cleanUpAbort cleans up a transaction that was aborted between two commands. Unless a replay succeeds, the client
// gets the error at its next command.
func (s *session) cleanUpAbort() {
	s.ctl.mu.Lock()
	why := s.ctl.abortedBy
	s.ctl.mu.Unlock()
	if why == nil {
		return
	}
	s.loseBackend()
	s.ctl.releaseTicket()
	if !s.recoverLoss(nil, why) {
		s.recovery.Abort(s.errLost(abortReason(why)))
	}
}

// tellAborted answers the next command after an aborted transaction.
func (s *session) tellAborted(cmd *frontend.Command) error {
	switch cmd.Code() {
	case packet.ComQuit:
		return errSessionOver
	case packet.ComStmtClose, packet.ComStmtSendLongData: // have no answer
		return nil
	}
	return s.fatal(cmd, s.recovery.Aborted())
}

func abortReason(why error) string {
	switch {
	case errors.Is(why, gate.ErrLeaseOver):
		return errLeaseOver.Error()
	case errors.Is(why, gate.ErrReplaced):
		return errInvalidTicket.Error()
	case errors.Is(why, gate.ErrSevered):
		return stopSevered.String()
	}
	return why.Error()
}

// passClientPacket relays or drops a client's packet and its continuations. It checks the ticket before each
// packet.
func (s *session) passClientPacket(h link.Head) (seq byte, err error) {
	ctl, c := &s.ctl, &s.client
	for {
		if err := s.awaitLease(); err != nil {
			return h.Seq, err
		}
		if err := c.Skip(packet.HeaderSize + h.Size); err != nil {
			return h.Seq, ctl.clientFault(err)
		}
		if h.Size < packet.MaxPayload {
			return h.Seq, nil
		}
		if h, err = c.Peek(0); err != nil {
			return h.Seq, ctl.clientFault(err)
		}
	}
}

// clientFault converts an error in reading from the client. abortWork interrupts such a read, and then the client is not at fault.
func (ctl *control) clientFault(err error) error {
	ctl.mu.Lock()
	why := ctl.abortedBy
	ctl.mu.Unlock()
	if why != nil {
		return fmt.Errorf("%w: %v", errLeaseOver, why)
	}
	return swapSides(err)
}
