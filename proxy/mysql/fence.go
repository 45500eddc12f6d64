package mysql

import (
	"errors"
	"strings"
	"time"

	"github.com/zerokeeper/zero/proxy/mysql/internal/backend"
	"github.com/zerokeeper/zero/proxy/mysql/packet"
	"github.com/zerokeeper/zero/proxy/mysql/sqltext"
)

var (
	// errFenced: the server is read-only. It has not executed the statement.
	errFenced = errors.New("the server is read-only")
	// errFenceEnded: the read-only server also ended the transaction. Only a COMMIT causes that.
	errFenceEnded = errors.New("the server became read-only and ended the transaction")
)

// readOnly reports whether a server refused a statement for being read-only.
func readOnly(e *packet.Error) bool {
	return e.Code == packet.CodeReadOnly && strings.Contains(e.Message, "read-only")
}

// fencedBy reports whether e comes from a primary that should be writable. At a standby or the reader port it is an ordinary error.
func (s *session) fencedBy(e *packet.Error) bool {
	return readOnly(e) && s.group.Site.Writes() && s.reader == nil
}

// waitsForFence reports whether to retry a statement that a read-only server refused. The refusal
// is often temporary: the primary's agent lacks a lease, or a switch has not yet held the gate.
//
// Only a statement that certainly changed nothing is retried: a single plain DML statement, or
// START TRANSACTION READ WRITE outside a transaction. A transaction cannot move, so it stops
// waiting when a switch drains the gate or the proxy stops. backendWait bounds the wait.
func (s *session) waitsForFence(x *exchange, e *packet.Error) bool {
	plain := x.Info.Class == sqltext.ClassDML || x.Info.Class == sqltext.ClassBegin && !x.InTx
	keptWhole := x.Cmd.Complete && (x.Stmt == nil || !x.Stmt.LongDataLost())
	if !s.fencedBy(e) || !keptWhole || !plain || x.Info.Count != 1 {
		return false
	}
	paused := s.ctl.ticket != nil && s.ctl.ticket.PausedAt() != 0
	if x.InTx && (isHeld(s.group.Gate) && !paused || s.ctl.stopped() != stopNone) {
		return false
	}
	return x.fenced.IsZero() || time.Since(x.fenced) < s.backendWait()
}

// fenced returns errFenced if the server refused only the statement. An open transaction must have
// survived, or a retry would commit its remainder alone.
func (s *session) fenced(b *backend.Conn, x *exchange) error {
	x.sent, x.began = false, false
	if !x.InTx && s.state.Autocommit() {
		return errFenced
	}
	if err := s.state.LearnStatus(b); err != nil {
		return err
	}
	if x.InTx && !s.state.InTransaction() {
		return errFenceEnded
	}
	return errFenced
}

// afterFence pauses before the retry. The session keeps its ticket only inside a transaction.
func (s *session) afterFence(x *exchange) (again bool, _ error) {
	pause := retryMin
	if x.fenced.IsZero() {
		x.fenced = time.Now()
	} else {
		pause = min(max(time.Since(x.fenced)/2, retryMin), retryMax)
	}
	open := s.state.Bound()
	if !open {
		s.ctl.releaseTicket()
	} else if s.ctl.ticket != nil {
		s.declareOpenWork()
	}
	if st := x.Stmt; st != nil { // the server has dropped the long data and the types
		st.Unbind()
	}
	s.srv.stats.retries.Add(1)
	err := s.ctl.pause(s.srv.ctx, s.group.Gate, pause)
	if err == nil || open && !errors.Is(err, errQueryKilled) && !errors.Is(err, errClientGone) {
		return true, nil // in a transaction, the next try reports why the wait ended
	}
	return false, s.refuse(x, err)
}
