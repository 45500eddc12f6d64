package mysql

import (
	"errors"
	"fmt"
	"time"

	"github.com/zerokeeper/zero/proxy/gate"
	"github.com/zerokeeper/zero/proxy/mysql/internal/backend"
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
func (s *session) maySend() error {
	// R12b: the lease is live and the primary is unchanged.
	if s.ticket == nil || s.ticket.Valid() {
		return nil
	}
	return whyInvalid(s.ticket)
}

func whyInvalid(t *gate.Ticket) error {
	if t.Current() {
		return errLeaseOver
	}
	return errInvalidTicket
}

// mayRelay checks the ticket between reading an OK and relaying it (R12c). Without a lease, the OK
// of a write or COMMIT waits for a new lease of the same primary. An OK inside a transaction does
// not wait, because the transaction ends with the lease (R12d).
func (s *session) mayRelay(b *backend.Conn, ok packet.OK) error {
	if s.ticket == nil || s.ticket.Valid() || !leases {
		return nil
	}
	if err := whyInvalid(s.ticket); err != errLeaseOver {
		return err
	}
	if ok.Status&packet.StatusInTrans != 0 || s.state.tableLocks || s.state.globalLock {
		return errLeaseOver
	}
	// R12c: keep the OK.
	s.keeping(true) // before the wait: giveUp spares a kept OK
	defer s.keeping(false)
	ctx, done, err := s.waiting(s.srv.ctx)
	if err != nil {
		return errLeaseOver
	}
	defer done()
	s.srv.stats.kept.Add(1)
	switch err := s.ticket.Await(ctx); {
	case errors.Is(err, gate.ErrReplaced):
		return errInvalidTicket
	case err != nil:
		return fmt.Errorf("%w: %w", errLeaseOver, err)
	}
	// Replace the deadlines that giveUp has set.
	b.ReadBy, s.client.ReadBy, s.client.WriteBy = time.Time{}, time.Time{}, time.Time{}
	return nil
}

func (s *session) keeping(on bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.kept = on
}

// TicketEnded aborts the session's work in flight. The gate calls it when the lease ends (R12d),
// the primary changes, or the gate is severed.
func (s *session) TicketEnded(t *gate.Ticket, why error) {
	if !leases && errors.Is(why, gate.ErrLeaseOver) {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.ticket == t {
		s.giveUp(why)
	}
}

// giveUp closes the server connection of the work in flight. The session's goroutine then sends the
// error and releases the ticket. At the end of a lease, an arriving answer gets answerGrace. The
// caller holds mu.
func (s *session) giveUp(why error) {
	over := errors.Is(why, gate.ErrLeaseOver)
	if s.kept && over {
		return // the kept OK waits for a new lease
	}
	s.lapsed = why
	if s.wait != nil { // for a connection, or with a kept answer
		s.wait(why)
	}
	if s.backend == nil {
		return
	}
	switch nc := s.backend.Net; { // R12d: the server must not continue the work
	case !s.idle && over && link.PeekSocket(nc) == link.PeekData:
		_ = nc.SetReadDeadline(time.Now().Add(answerGrace))
	default:
		_ = nc.Close()
	}
	_ = s.client.Net.SetReadDeadline(past) // wakes an idle transaction or a file upload
	if !s.idle {
		_ = s.client.Net.SetWriteDeadline(soon())
	}
}

// abandon cleans up a transaction that was aborted between two commands. The client gets the error
// at its next command.
func (s *session) abandon() {
	s.mu.Lock()
	why := s.lapsed
	s.mu.Unlock()
	if why == nil {
		return
	}
	s.loseBackend()
	s.release()
	s.aborted = s.errLost(lapseReason(why))
}

// tellAborted answers the next command after an aborted transaction.
func (s *session) tellAborted(cmd *command) error {
	switch cmd.code() {
	case packet.ComQuit:
		return errSessionOver
	case packet.ComStmtClose, packet.ComStmtSendLongData: // have no answer
		return s.skipCommand(cmd)
	}
	return s.fatal(cmd, s.aborted)
}

func lapseReason(why error) string {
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

// pastPacket relays or drops a client's packet and its continuations. It calls maySend before each
// packet.
func (s *session) pastPacket(h link.Head) (seq byte, err error) {
	c := &s.client
	for {
		if err := s.maySend(); err != nil {
			return h.Seq, err
		}
		if err := c.Skip(packet.HeaderSize + h.Size); err != nil {
			return h.Seq, s.clientFault(err)
		}
		if h.Size < packet.MaxPayload {
			return h.Seq, nil
		}
		if h, err = c.Peek(0); err != nil {
			return h.Seq, s.clientFault(err)
		}
	}
}

// clientFault is swapSides, except after giveUp: then the error carries giveUp's reason.
func (s *session) clientFault(err error) error {
	s.mu.Lock()
	why := s.lapsed
	s.mu.Unlock()
	if why != nil {
		return fmt.Errorf("%w: %v", errLeaseOver, why)
	}
	return swapSides(err)
}
