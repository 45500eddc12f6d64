package outcome

import (
	"slices"
	"time"

	"github.com/zerokeeper/zero/proxy/mysql/internal/backend"
	"github.com/zerokeeper/zero/proxy/mysql/internal/confirmed"
	"github.com/zerokeeper/zero/proxy/mysql/internal/state"
	"github.com/zerokeeper/zero/proxy/mysql/packet"
	"github.com/zerokeeper/zero/proxy/mysql/sqltext"
)

// Session is what a client's session remembers between two commands. The zero value is a new session.
type Session struct {
	Leftovers

	wrote     bool      // the open transaction may have written
	began     time.Time // not after the start of that transaction
	rewritten []uint32  // prepared statements of which the server has a text with saved values
}

// TextOf returns the SQL that a command runs or prepares.
func TextOf(st *state.State, x *state.Statement) Text {
	t := Text{Mode: st.Mode()}
	switch {
	case x.Prepares != nil:
		t.SQL = x.Cmd.Body()
	case x.Info == sqltext.InfoSession:
	case x.Stmt != nil:
		t.SQL = x.Stmt.Text
	default:
		t.SQL = x.Text()
	}
	return t
}

// Plan precedes each command that has a ticket. It returns nil unless the command commits a write, and an *UnmarkedError if that
// commit can have no marker.
func (s *Session) Plan(st *state.State, x *state.Statement, history confirmed.History) (*Attempt, error) {
	if !x.InTx {
		s.wrote, s.began = false, time.Now()
	}
	s.wrote = s.wrote || x.Info.Class >= sqltext.ClassDML
	if !s.wrote || x.Info == sqltext.InfoSession || x.InTx && x.Info.NeverCommits {
		return nil, nil
	}
	t, wraps := TextOf(st, x), !x.InTx && st.Autocommit() && x.Info.Class == sqltext.ClassDML
	switch {
	case !wraps && (st.Status()&packet.StatusInTrans == 0 || !t.commits(x.Info, st.Autocommit())):
		return nil, nil
	case !history.Known(), !state.AdmitsMarker(st), x.Stmt != nil && x.Stmt.LongDataLost(),
		wraps && (x.Cmd.AsksForCursor() && x.Info.Returning || !state.AdmitsWrapping(st) || !t.wrappable(x.Info)):
		return nil, &UnmarkedError{ErrUnsuited}
	}
	return &Attempt{Wrapped: wraps, history: history, begins: x.Info.Class == sqltext.ClassBegin, known: true}, nil
}

// Change changes the attempt's marker on the session's connection. The planned command must follow at once. After any error but
// an *UnmarkedError, an open transaction is lost. For a wrapped write, Attempt.QueueUpdate makes the change.
func (s *Session) Change(st *state.State, b *backend.Conn, a *Attempt, timeout time.Duration) error {
	if err := st.Recorder(b).BeforeMarker(); err != nil {
		return err
	}
	if err := b.ReadWithin(timeout); err != nil {
		return err
	}
	if a.Wrapped {
		return admitsOpening(b)
	}
	var err error
	if b.MariaDB && s.diagnostics == nil && st.Has(sqltext.LeftWarnings) { // they outlast a COMMIT, but not the update
		if s.diagnostics, err = readDiagnostics(b, 0); err != nil {
			return err
		}
	}
	if err = a.mark(st, b, s.began); err != nil && b.MariaDB && s.diagnostics == nil {
		s.diagnostics = &diagnostics{} // hides the update's error from SHOW WARNINGS
	}
	return err
}

// Committed records that the attempt's transaction has committed.
func (s *Session) Committed(a *Attempt) {
	m := a.marker
	m.commits, m.used, a.known, s.wrote = m.commits+1, a.began.Unix(), true, false
	m.stock.latest.Store(&knownCommit{a.history, m.slot, m.commits})
}

// Supply precedes each try of a command. If the command asks for a saved value, Supply returns the text to run instead. For a
// prepared statement it also makes b forget the client's text. query is a packet that already replaces the command, or nil.
func (s *Session) Supply(st *state.State, b *backend.Conn, x *state.Statement, query []byte) ([]byte, error) {
	if s.fresh { // of an earlier try
		s.Leftovers = Leftovers{}
	}
	if x.Stmt != nil && len(s.rewritten) > 0 && x.Cmd.Executes() { // until now, the client could fetch from the cursor
		if slices.Contains(s.rewritten, x.Stmt.ID) {
			b.Forget(x.Stmt.ID)
		}
		s.rewritten = slices.DeleteFunc(s.rewritten, func(id uint32) bool { return b.Stmt(id) == nil })
	}
	if s.rowCount != 0 && x.Info.Unseen != "" && x.Info.Reads&sqltext.LeftWarnings == 0 { // a routine may ask
		if err := st.Recorder(b).SaveRowCount(s.rowCount); err != nil && codeOf(err) == 0 {
			return nil, err
		}
	}
	if s.saved == (saved{}) || x.Info.Reads&(sqltext.LeftCounts|sqltext.LeftWarnings) == 0 || !x.Cmd.Complete {
		return nil, nil
	}
	t := TextOf(st, x)
	if query != nil {
		t.SQL, _ = packet.QueryText(query[packet.HeaderSize+1:], x.Cmd.Caps)
	}
	text, err := s.rewrite(t, x.Info.Count == 1)
	if text != nil && x.Stmt != nil {
		b.Forget(x.Stmt.ID)
		s.rewritten = append(s.rewritten, x.Stmt.ID)
	}
	return text, err
}
