package mysql

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"time"

	"github.com/zerokeeper/zero/proxy/mysql/internal/backend"
	"github.com/zerokeeper/zero/proxy/mysql/internal/link"
	"github.com/zerokeeper/zero/proxy/mysql/packet"
	"github.com/zerokeeper/zero/proxy/mysql/sqltext"
)

// maxTries bounds the attempts of a command whose connection turns out to be dead.
const maxTries = 3

var past = time.Unix(1, 0)

// soon is the deadline for the last message on a connection.
func soon() time.Time { return time.Now().Add(time.Second) }

// exchange sends a command to the server and its answer to the client. It returns an error when the session is
// over.
func (s *session) exchange(ctx context.Context, x *exchange) error {
	if s.state.scopeUnknown && s.backend != nil && x.preparesStatement() {
		s.unread, s.state.scopeUnknown = append(s.unread, scopeVariables...), false
	}
	if len(s.unread) > 0 && (s.needsScope(x) || !x.asksAboutLast()) {
		if err := s.readBack(); err != nil {
			return err
		}
	}
	if s.pooling.turn.reluctant {
		if err := s.takeTurns(x); err != nil {
			return err
		}
	}
	s.followWriteTimeout()
	if s.group.Reads != nil || s.state.lastRead.pending {
		return s.split(ctx, x)
	}
	return s.onPrimary(ctx, x)
}

// onPrimary is exchange for a command that goes to the primary.
func (s *session) onPrimary(ctx context.Context, x *exchange) error {
	defer s.permitWrites(x)
	for {
		b, err := s.admit(ctx, x)
		if err != nil {
			return s.refuse(x, err)
		}
		s.beforePooled(x)
		s.restoreFoundRows(b, x)
		reason := cmp.Or(s.state.left.missed(x.info), s.supplyGTID(x))
		if reason == "" {
			reason, err = s.missedUnnamed(b, x.info)
		}
		if reason != "" {
			return s.refuse(x, errUnmovable(s.group.Name, reason))
		}
		x.inTx = s.inTransaction()
		if b.Witnessed {
			s.wrote, x.sentAt = s.wrote && x.inTx || x.info.Class >= sqltext.ClassDML, time.Now()
		}
		if err == nil && len(b.Unprepared) > 0 {
			err = s.prepareRefused(b, x)
		}
		if err == nil {
			err = s.watchPending(b, x)
		}
		if err == nil {
			err = s.forbidWrites(b, x)
		}
		if err == nil {
			err = s.performSparingCommits(ctx, b, x)
		}
		if err == nil {
			return s.concluded(b, x)
		}
		again, err := s.failed(b, x, err)
		if !again {
			return err
		}
	}
}

// perform sends the command and passes the answer on.
func (s *session) perform(b *backend.Conn, x *exchange) error {
	// An earlier KILL does not concern a new command. It ends one that a read-only server has refused, because the server forgets a KILL between two tries.
	if x.mayCommit() && s.kills.take() && !x.fenced.IsZero() {
		return errQueryKilled
	}
	if err := b.ReadWithin(s.srv.cfg.AnswerTimeout); err != nil {
		return err
	}
	if err := s.sendCommand(b, x); err != nil {
		return err
	}
	b.Busy = true
	b.PassTo(&s.client)
	s.awaiting.Store(!s.pipelined(x.cmd))
	err := x.read(s, b, x)
	s.awaiting.Store(false)
	if err != nil {
		return err
	}
	if err := b.Pass(); err != nil {
		return err
	}
	b.PassTo(nil)
	b.Settle()
	b.Busy = false
	return nil
}

// sendCommand sends the client's bytes, or their replacement in x.body.
func (s *session) sendCommand(b *backend.Conn, x *exchange) error {
	s.sending(b)
	x.seq = x.cmd.seq
	if err := s.maySend(); err != nil { // R12b: COMMIT too
		return err
	}
	b.Busy = true
	err := s.sendTracked(b, x)
	b.Busy = err != nil
	return err
}

// sendTracked sends the command, directly behind any change of trackers that it needs.
func (s *session) sendTracked(b *backend.Conn, x *exchange) error {
	if x.stmt != nil {
		if err := s.prepareExecution(b, x); err != nil {
			return err
		}
	}
	trackers := s.trackersFor(b, x)
	if s.state.reportDue && trackers != b.Tracking.Proxy { // the answer to the proxy's SET would swallow the report
		if err := s.pingForStatus(b); err != nil {
			return err
		}
	}
	if err := s.restoreCounts(b, x, trackers); err != nil {
		return err
	}
	if err := b.SendTrackers(trackers); err != nil {
		return err
	}
	if err := s.sendBytes(b, x); err != nil {
		return err
	}
	return b.ReadTrackers(trackers)
}

func (s *session) sendBytes(b *backend.Conn, x *exchange) error {
	switch {
	case x.body != nil:
		return s.send(b, x, x.body)
	case x.cmd.complete && x.cmd.raw != nil:
		return s.send(b, x, x.cmd.raw)
	case x.cmd.complete: // after readWhole
		return s.send(b, x, packet.AppendPackets(nil, x.cmd.data))
	}
	// The command is longer than the buffer: stream it.
	x.sent = true
	c := &s.client
	if err := c.ReadWithin(s.srv.cfg.ReadTimeout); err != nil {
		return &link.PassError{Err: err}
	}
	c.PassTo(&b.Link)
	x.cmd.raw = nil
	seq, err := s.pastPacket(x.cmd.head())
	if err == nil {
		err = swapSides(c.Pass())
	}
	c.PassTo(nil)
	x.seq = seq
	return err
}

// send writes to the server and records whether any byte was sent.
func (s *session) send(b *backend.Conn, x *exchange, p []byte) error {
	before := b.Written
	for {
		n := min(len(p), packet.HeaderSize+packet.MaxPayload)
		err := b.Write(p[:n])
		x.sent = b.Written > before
		if p = p[n:]; err != nil || len(p) == 0 {
			return err
		}
		if err := s.maySend(); err != nil { // R12b
			return err
		}
	}
}

// concluded updates the session after a complete answer.
func (s *session) concluded(b *backend.Conn, x *exchange) error {
	s.finishCommand(x.cmd)
	s.srv.stats.queries.Add(1)
	if x.err != nil {
		s.srv.stats.errors.Add(1)
		s.expectReport(b, x)
		s.noteFailedPrepare(x)
		if readOnly(x.err) && !x.inTx && s.countedOn(x) {
			return fmt.Errorf("%w: %w", errSessionOver, x.err) // pipelined statements might find the server writable
		}
		if s.ticket != nil && (x.inTx || !s.autocommit() || !x.info.Settled() || s.state.reportDue) {
			// An ERR packet does not say whether a transaction is open now.
			if err := s.learnStatus(b); err != nil {
				return s.lost(x.inTx, err)
			}
		}
		s.noteFailedXA(x)
	} else if x.info.Opaque {
		for i := range x.info.Count {
			if x.info.Ends(i) {
				s.noteEnd()
			}
			if i < len(x.info.Effects) {
				s.applyEffects(x, x.info.Effects[i])
			}
		}
	}
	if x.info.Unseen != "" { // whether it succeeded or not
		s.state.unseen = x.info.Unseen
	}
	s.noteReports(b, x)
	s.noteLeftovers(b, x)
	s.notePooled(b, x)
	s.noteOneTimeSettings(b, x)
	s.unread = append(s.unread, x.captures...)
	if err := s.noteLocks(b, x); err != nil {
		return s.lost(true, err)
	}
	if x.info.Class == sqltext.ClassBegin && x.err == nil {
		s.state.tableLocks = false // BEGIN unlocks tables
	}
	if s.warned = b.MySQL8 && (x.err != nil || x.last.Warnings > 0); !s.warned || s.hasToAsk() {
		if err := s.askIfHeld(); err != nil {
			return err
		}
	}
	return s.settleTicket(b)
}

// settleTicket makes the session hold a ticket exactly while a transaction is open or a lock is held.
func (s *session) settleTicket(b *backend.Conn) error {
	switch in := s.bound(); {
	case !in:
		s.release()
	case s.ticket == nil:
		// The statement opened a transaction unexpectedly. The session takes a ticket now, or ends
		// if a switch has begun.
		t, ok := s.group.Gate.TryAcquire()
		if !ok || !t.Primary().Same(b.Primary) {
			if ok {
				t.Release()
			}
			s.loseBackend()
			return fmt.Errorf("%w: a transaction was opened by a statement that reads, during a switch", errSessionOver)
		}
		s.take(t)
	}
	if t := s.ticket; t != nil {
		s.state.lastTicket = t
		t.Rest(s.holdsLock())
	}
	return nil
}

// learnStatus asks the server whether a transaction is open.
func (s *session) learnStatus(b *backend.Conn) error {
	if err := b.ReadWithin(s.srv.cfg.ReadTimeout); err != nil {
		return err
	}
	return s.pingForStatus(b)
}

// pingForStatus is learnStatus under the connection's current deadline.
func (s *session) pingForStatus(b *backend.Conn) error {
	ok, _, err := b.Ping()
	if err != nil {
		return fmt.Errorf("ask for status: %v", err) // not wrapped: a refusal is not the answer to the client's command
	}
	if s.noteStatus(ok.Status, sqltext.InfoSession); b.MySQL8 {
		if s.state.reportDue && ok.Status&packet.StatusStateChanged != 0 {
			s.state.changeUnseen()
		}
		s.state.reportDue = false
	}
	return nil
}

// lost handles a server connection that failed after a complete answer. Inside a transaction the
// session ends. Otherwise the session continues on a new connection.
func (s *session) lost(inTx bool, err error) error {
	s.loseBackend()
	s.release()
	if inTx {
		return fmt.Errorf("server connection ended inside a transaction: %w", err)
	}
	return nil
}

// failed handles a failed exchange. It reports whether to retry the command. A non-nil error ends
// the session.
func (s *session) failed(b *backend.Conn, x *exchange, err error) (again bool, _ error) {
	var pass *link.PassError
	if errors.As(err, &pass) {
		return false, fmt.Errorf("client: %w", pass.Err)
	}
	var refused *packet.Error
	if errors.As(err, &refused) && x.wouldWrite(refused) { // already as the statement was prepared again
		err, x.sent, x.began = errReadWrites, true, true
	} else if refused != nil && !x.sent {
		// The prepared statement could not be restored, or a KILL was refused. The client gets that error.
		s.finishCommand(x.cmd)
		if slices.Contains(missingObject, refused.Code) { // the execution gets the same error on a direct connection
			s.state.left.made(sqltext.LeftWarnings)
			return false, errors.Join(s.settleTicket(b), s.sendError(x.seq, refused))
		}
		return false, errors.Join(s.settleTicket(b), s.deny(x, refused, false))
	}
	if errors.Is(err, errFenced) {
		return s.afterFence(x)
	}
	if errors.Is(err, errQueryKilled) {
		return false, errors.Join(s.settleTicket(b), s.refuse(x, err))
	}
	stopped := s.stopped()
	if errors.Is(err, errLeaseOver) && !x.sent && !x.inTx && x.tries+1 < maxTries {
		// Nothing was sent and the connection is intact, so the command waits for the next lease.
		x.tries++
		s.release()
		return true, nil
	}
	split := b.Split || b.Pass() != nil
	s.mu.Lock()
	lapsed, deserted := s.lapsed, b.Deserted
	if s.killing {
		stopped = stopKilled
	}
	s.mu.Unlock()
	uncommitted := s.cannotHaveCommitted(x)
	s.loseBackend()
	defer s.release()
	if deserted && x.sent {
		return false, errClientGone // the server has abandoned the statement, which must not run again
	}
	s.log.Debug("server connection failed", "address", b.Primary.Address, "sent", x.sent, "began", x.began,
		"in_transaction", x.inTx, "error", err)
	retry := (stopped == stopNone || stopped == stopDrain) &&
		(!x.sent && !x.inTx && x.tries+1 < maxTries || !x.began && x.repeatable())
	if retry {
		x.tries++
		s.release()
		x.mayHaveRun = x.mayHaveRun || x.sent
		x.sent, x.began, x.results, x.captures = false, false, 0, nil
		s.srv.stats.retries.Add(1)
		return true, nil
	}
	if split {
		return false, fmt.Errorf("server connection failed in the middle of a packet: %w", err)
	}
	why := failureReason(err, stopped, lapsed)
	var e *packet.Error
	switch {
	case !x.sent && !x.inTx:
		e = errUnreachable(s.group.Name, err)
	case !errors.Is(err, errUnconfirmed) && (!x.sent || uncommitted):
		e = errTransactionLost(s.group.Name, why)
	case x.info.Class <= sqltext.ClassBegin && !x.inTx && !errors.Is(err, errReadWrites):
		e = errReadLost(s.group.Name, why)
	default:
		e = errOutcomeUnknown(s.group.Name, why)
		s.srv.stats.unknown.Add(1)
	}
	if werr := s.sendError(x.seq, e); werr != nil {
		return false, fmt.Errorf("client: %w", werr)
	}
	return false, fmt.Errorf("%w: %w", errSessionOver, err)
}

// cannotHaveCommitted reports whether all work of an unanswered command belongs to a transaction that ends with the connection.
func (s *session) cannotHaveCommitted(x *exchange) bool {
	info := x.info
	if !info.NeverCommits && (info.Class == sqltext.ClassWrite || x.endsTransaction()) {
		return false
	}
	if info.Class < sqltext.ClassDML {
		return x.inTx
	}
	return s.defersCommit()
}

// endsTransaction reports whether the command may end its transaction. The test is coarse, because
// COMMIT shares ClassSession with other statements, and has no part in the class of a text of several.
func (x *exchange) endsTransaction() bool {
	return x.info != sqltext.InfoSession && (x.info.Class == sqltext.ClassSession || x.info.Class == sqltext.ClassBegin || x.info.Count > 1)
}

// failureReason says in few words why a server connection ended.
func failureReason(err error, stopped stopReason, lapsed error) string {
	var timeout net.Error
	switch {
	case stopped != stopNone && stopped != stopDrain:
		return stopped.String()
	case lapsed != nil:
		return lapseReason(lapsed)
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
