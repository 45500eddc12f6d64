package state

import (
	"bytes"
	"cmp"
	"errors"

	"github.com/zerokeeper/zero/proxy/mysql/internal/backend"
	"github.com/zerokeeper/zero/proxy/mysql/packet"
	"github.com/zerokeeper/zero/proxy/mysql/sqltext"
)

// A server counts a session's attempts to create and drop temporary tables, which does not say whether one is left.
// It knows that only in a check that needs a privilege, so the proxy calls a procedure that zeroagent init installs.

const (
	tablesCheck = "CALL zero_checks.temporary_tables()"
	// NoTables is the text of the signal by which the procedure answers. Any other answer proves nothing.
	NoTables = "the session has no temporary table"
	// clearSignal uses a table, so that the client's SHOW WARNINGS does not list the procedure's answer.
	clearSignal = backend.ClearWarnings
)

// CheckTables returns the statements of the question, for a session outside a transaction.
func CheckTables(autocommit bool) []string {
	if autocommit {
		return []string{tablesCheck, clearSignal}
	}
	return []string{tablesCheck, clearSignal, "COMMIT AND NO CHAIN NO RELEASE"} // on MySQL the procedure opens a transaction
}

// hiddenTables is what a session knows about the temporary tables of routines and dynamic SQL.
type hiddenTables struct {
	reason Pin // why the session may have one; zero: it has none
	own    int // temporary tables that the client's own statements have created on the current connection
}

// noteTables records what an answered command means for the hidden temporary tables.
func (rec Recorder) noteTables(x *Statement) {
	info, h := x.Info, &rec.state.hidden
	if x.Err != nil || len(info.Effects) == 0 {
		return
	}
	var creates, drops bool
	for _, effects := range info.Effects {
		for _, e := range effects {
			creates, drops = creates || e.Kind == sqltext.EffTempTable, drops || e.Kind == sqltext.EffDropTable
		}
	}
	if drops && h.reason.Text != "" {
		rec.state.unseen = cmp.Or(rec.state.unseen, "DROP TABLE") // the next question may find none
	}
	if info.Count != 1 || !creates || !x.Cmd.Complete {
		return
	}
	text := x.Cmd.Body()
	if x.Stmt != nil {
		text = x.Stmt.Text
	}
	if !bytes.Contains(text, []byte("/*!")) && !bytes.Contains(text, []byte("/*M!")) { // the server may have skipped the statement
		h.own++
	}
}

// forgetDroppedTables forgets the session's temporary tables if the server proves that none is left. It returns only
// errors of the connection.
func (in Inspector) forgetDroppedTables() error {
	s, b := in.state, in.conn
	if len(s.tempTables) == 0 && s.hidden.reason.Text == "" {
		return nil
	}
	if len(s.once) > 0 || s.nextTransaction || len(s.pins) > 0 {
		return nil // the question ends a transaction, which would use up a SET TRANSACTION or a gtid_next
	}
	s.left.lose(sqltext.LeftWarnings)
	if err := b.ReadWithin(in.questionTimeout()); err != nil {
		return err
	}
	_, err := b.RunAll(CheckTables(s.Autocommit()))
	answer, answered := errors.AsType[*packet.Error](err)
	switch {
	case !answered:
		return err
	case answer.State == "45000" && answer.Message == NoTables:
		s.tempTables, s.hidden.reason = nil, Pin{}
	default:
		s.cfg.Log.Debug("the session may have temporary tables", "address", b.Primary.Address, "thread", b.ThreadID, "code", answer.Code)
	}
	return nil
}

// IsTemporary reports whether the client's own statements have created a temporary table. key is that of a sqltext.EffTempTable.
func IsTemporary(s *State, key string) bool { return s.tempTables[s.table(key)] }
