package mysql

import (
	"errors"
	"fmt"
	"net"

	"github.com/zerokeeper/zero/proxy/gate"
	"github.com/zerokeeper/zero/proxy/mysql/internal/backend"
	"github.com/zerokeeper/zero/proxy/mysql/internal/link"
	"github.com/zerokeeper/zero/proxy/mysql/internal/resend"
	"github.com/zerokeeper/zero/proxy/mysql/packet"
	"github.com/zerokeeper/zero/proxy/mysql/sqltext"
)

// maxTries bounds the attempts of a command whose connection turns out to be dead. Package resend ends them sooner after a
// crash or a KILL.
const maxTries = 3

// repeatable reports whether the command, if unanswered, may be retried on another connection. forbidWrites covers
// only one statement.
func (x *exchange) repeatable() bool {
	severalWithRead := x.Info.Count > 1 && x.Info.Class >= sqltext.ClassRead
	return !x.InTx && x.Cmd.Complete && x.Info.Repeatable() && !severalWithRead && x.hasTriesLeft()
}

// hasTriesLeft reports whether maxTries permits a try after the current one.
func (x *exchange) hasTriesLeft() bool { return x.tries+1 < maxTries }

// mayStartOver reports whether any command, even a write, may be retried because no server has seen it or its transaction.
func (x *exchange) mayStartOver() bool { return !x.sent && !x.InTx && x.hasTriesLeft() }

// afterFailure handles a failed exchange. It reports whether to retry the command. A non-nil error ends
// the session.
func (s *session) afterFailure(b *backend.Conn, x *exchange, err error) (again bool, _ error) {
	var pass *link.PassError
	if errors.As(err, &pass) {
		return false, fmt.Errorf("client: %w", pass.Err)
	}
	var refused *packet.Error
	if errors.As(err, &refused) && x.wouldWrite(refused) { // the server has refused the hidden write while it prepared the statement again
		err, x.sent, x.began = errReadWrites, true, true
	} else if refused != nil && !x.sent {
		// The prepared statement could not be restored, or a KILL was refused. The client gets that error.
		if s.state.RecordMissingObject(refused) {
			return false, errors.Join(s.settleTicket(b), s.reject(x.Cmd, refused))
		}
		return false, errors.Join(s.settleTicket(b), s.deny(x, refused, false))
	}
	if errors.Is(err, errFenced) {
		return s.afterFence(x)
	}
	waitedInVain := errors.Is(err, errClientGone) || !x.InTx && errors.Is(err, gate.ErrHoldTimeout)
	if errors.Is(err, errQueryKilled) || !x.sent && waitedInVain {
		return false, errors.Join(s.settleTicket(b), s.refuse(x, err))
	}
	stopped := s.ctl.stopped()
	if errors.Is(err, errLeaseOver) && x.mayStartOver() {
		// Nothing was sent and the connection is intact, so the command waits for the next lease.
		x.tries++
		s.ctl.releaseTicket()
		return true, nil
	}
	split := b.Split || b.Pass() != nil
	s.ctl.mu.Lock()
	abortedBy, clientGone := s.ctl.abortedBy, b.HalfClosed
	if s.ctl.killing {
		stopped = stopKilled
	}
	s.ctl.mu.Unlock()
	// On MariaDB, a single write that has not committed may still have changed a table without transactions.
	uncommitted := x.uncommitted && (x.InTx || !b.MariaDB) || s.state.CannotHaveCommitted(&x.Statement)
	s.loseBackend()
	defer func() {
		if !again { // a replayed transaction keeps its new ticket
			s.ctl.releaseTicket()
		}
	}()
	if clientGone && x.sent {
		return false, errClientGone // the server has abandoned the statement, which must not run again
	}
	s.log.Debug("server connection failed", "address", b.Primary.Address, "sent", x.sent, "began", x.began,
		"in_transaction", x.InTx, "error", err)
	forbidden := x.losses.Refusal()
	answerCanFollow := !x.began || !split && x.resumes(err)
	retry := !stopped.immediate() && forbidden == nil && (x.mayStartOver() || answerCanFollow && x.repeatable())
	if retry {
		x.tries++
		s.ctl.releaseTicket()
		x.mayHaveRun = x.mayHaveRun || x.sent
		x.sent, x.began = false, false
		x.Restart()
		s.srv.stats.retries.Add(1)
		return true, nil
	}
	if s.recoverLoss(x, err) {
		return true, nil
	}
	if split {
		return false, fmt.Errorf("server connection failed in the middle of a packet: %w", err)
	}
	why := failureReason(err, stopped, abortedBy)
	if forbidden != nil && !s.recovery.Refused() { // a replay gives its own reason
		why = s.notResent(forbidden)
	}
	var e *packet.Error
	switch {
	case !x.sent && !x.InTx && forbidden == nil:
		e = errUnreachable(s.group.Name, err)
	case refused != nil && errors.Is(err, errKilledUnderway) && errors.Is(forbidden, resend.ErrKilled):
		e = refused // the server's own error, which was kept back for another try
	case !errors.Is(err, errUnconfirmed) && (!x.sent || uncommitted):
		e = errTransactionLost(s.group.Name, why)
	case x.Info.Class <= sqltext.ClassBegin && !x.InTx && !errors.Is(err, errReadWrites):
		e = errReadLost(s.group.Name, why)
	default:
		e = errOutcomeUnknown(s.group.Name, why)
		s.srv.stats.unknown.Add(1)
	}
	if !x.sent && !x.began {
		s.ctl.releaseTicket() // no switch waits while the client sends the rest of its command
		return false, errors.Join(s.fatal(x.Cmd, e), err)
	}
	if werr := s.sendError(x.seq, e); werr != nil {
		return false, fmt.Errorf("client: %w", werr)
	}
	return false, fmt.Errorf("%w: %w", errSessionOver, err)
}

// notResent logs a refusal of package resend, and words it for the client.
func (s *session) notResent(refusal error) string {
	if !errors.Is(refusal, resend.ErrKilled) {
		s.log.Warn("a statement is not sent again", "host_group", s.group.Name, "user", s.user.Name,
			"connection", s.client.ID, "client", s.client.Remote, "why", refusal)
	}
	return "not sent again: " + refusal.Error()
}

// failureReason says in few words why a server connection ended.
func failureReason(err error, stopped stopReason, abortedBy error) string {
	var timeout net.Error
	switch {
	case stopped.immediate():
		return stopped.String()
	case abortedBy != nil:
		return abortReason(abortedBy)
	case errors.Is(err, errLeaseOver):
		return errLeaseOver.Error()
	case errors.Is(err, errUnconfirmed):
		return errUnconfirmed.Error()
	case errors.Is(err, errInvalidTicket), errors.Is(err, errFenceEnded), errors.Is(err, errCommitHit), errors.Is(err, errReadWrites):
		return err.Error()
	case errors.As(err, &timeout) && timeout.Timeout():
		return "the server did not answer in time"
	}
	return "the server closed the connection"
}

// afterLoss handles a server connection that failed after a complete answer. Inside a transaction the
// session ends, unless a replay succeeds. Otherwise the session continues on a new connection.
func (s *session) afterLoss(inTx bool, err error) error {
	s.loseBackend()
	s.ctl.releaseTicket()
	if inTx && !s.recoverLoss(nil, err) {
		return fmt.Errorf("server connection ended inside a transaction: %w", err)
	}
	return nil
}

// errLost tells a client that its transaction or its locks have ended with the server connection.
func (s *session) errLost(why string) *packet.Error {
	if s.state.HoldsLock() {
		return packet.Errorf(packet.CodeConnectionKilled, packet.StateConnectionFailure,
			"Lost connection to server: the locks of GET_LOCK were released, and any open transaction was rolled back (host group [%s]: %s)", s.group.Name, why)
	}
	return errTransactionLost(s.group.Name, why)
}
