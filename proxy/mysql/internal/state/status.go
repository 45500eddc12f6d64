package state

import (
	"fmt"
	"slices"

	"github.com/zerokeeper/zero/proxy/mysql/internal/backend"
	"github.com/zerokeeper/zero/proxy/mysql/packet"
	"github.com/zerokeeper/zero/proxy/mysql/sqltext"
)

// Several status flags of an answer say less than their names do. proxy/mysql/DESIGN.md lists them.

const (
	statusReadOnlyTransaction uint16 = 1 << 13
	transactionFlags                 = packet.StatusInTrans | statusReadOnlyTransaction
	// lastingFlags describe the session. The others describe one result, so the proxy's own OK must not repeat them.
	lastingFlags = transactionFlags | backend.SessionFlags
)

// Status returns the flags for an OK packet of the proxy's own.
func (s *State) Status() uint16 { return s.status }

// Autocommit reports whether autocommit is on.
func (s *State) Autocommit() bool { return s.status&packet.StatusAutocommit != 0 }

// InTransaction reports whether the session has an open transaction or table locks.
func (s *State) InTransaction() bool {
	return s.status&packet.StatusInTrans != 0 || s.savepoint || s.xa || s.tableLocks || s.globalLock
}

// LocksTables reports whether LOCK TABLES or FLUSH TABLES WITH READ LOCK is in force.
func (s *State) LocksTables() bool { return s.tableLocks || s.globalLock }

// Bound reports whether the session has a transaction or a lock. It then stays on its connection, and a switch waits for it.
func (s *State) Bound() bool { return s.InTransaction() || s.HoldsLock() }

// noteStatus records the flags of an answer to a text.
func (s *State) noteStatus(status uint16, info *sqltext.Analysis) {
	if changed := (s.status ^ status) & backend.ModeFlags; changed != 0 {
		s.falseModes ^= changed
		if info.Dynamic || hasEffect(info, setsMode) {
			s.falseModes = 0
		}
	}
	if status&(packet.StatusInTrans|packet.StatusAutocommit) != 0 {
		s.savepoint = false // from here on the flag tells
	}
	s.status = status & lastingFlags
}

// LearnStatus asks the server whether a transaction is open.
func (s *State) LearnStatus(b *backend.Conn) error {
	if err := b.ReadWithin(s.cfg.ReadTimeout); err != nil {
		return err
	}
	return s.PingForStatus(b)
}

// PingForStatus is LearnStatus under the connection's current deadline.
func (s *State) PingForStatus(b *backend.Conn) error {
	ok, _, err := b.Ping()
	if err != nil {
		return fmt.Errorf("ask for status: %v", err) // not wrapped: a refusal is not the answer to the client's command
	}
	s.noteStatus(ok.Status, sqltext.InfoSession)
	if b.MySQL8 {
		if s.reportDue && ok.Status&packet.StatusStateChanged != 0 {
			s.changeUnseen()
		}
		s.reportDue = false
	}
	return nil
}

// xaUntouched are the errors that leave an XA transaction as it was: a syntax error, XAER_NOTA, XAER_INVAL, XAER_RMFAIL
// and XAER_OUTSIDE.
var xaUntouched = []uint16{1064, 1397, 1398, 1399, 1400}

// noteFailedXA records that a statement has finished an XA transaction with an error, such as XA_RBDEADLOCK.
func (rec Recorder) noteFailedXA(x *Statement) {
	finishes := func(e sqltext.Effect) bool { return e.Kind == sqltext.EffXAFinish }
	if rec.state.xa && x.Results < len(x.Info.Effects) && slices.ContainsFunc(x.Info.Effects[x.Results], finishes) && !slices.Contains(xaUntouched, x.Err.Code) {
		rec.state.xa = rec.state.status&packet.StatusInTrans != 0
	}
}

func setsMode(e sqltext.Effect) bool {
	return e.Key == "sql_mode" && (e.Kind == sqltext.EffSet || e.Kind == sqltext.EffCapture)
}

// Mode says how the server reads the quotes of the next text. A server restores sql_mode after a routine and after
// SET STATEMENT, but its answer has the flags of the mode inside. falseModes corrects that.
func (s *State) Mode() sqltext.Mode {
	m := s.quotes
	for _, key := range s.unread { // a text is classified before ReadBackBefore
		m = m.After(key, "")
	}
	m = m.WithLogin(s.collation)
	flags := s.status ^ s.falseModes
	m.ANSIQuotes, m.NoBackslashEscapes = flags&backend.StatusANSIQuotes != 0, flags&packet.StatusNoBackslashEscapes != 0
	return m
}

// defersCommit reports whether a write stays uncommitted. Under LOCK TABLES alone, each write commits.
func (s *State) defersCommit() bool { return s.status&packet.StatusInTrans != 0 || !s.Autocommit() }
