package mysql

import (
	"bytes"
	"cmp"
	"errors"

	"github.com/zerokeeper/zero/proxy/mysql/internal/backend"
	"github.com/zerokeeper/zero/proxy/mysql/packet"
	"github.com/zerokeeper/zero/proxy/mysql/sqltext"
)

// A server counts a session's attempts to create and drop temporary tables, which does not say whether one is left.
// It knows that only in a check that needs a privilege, so the proxy calls the procedure of docs/temporary-tables.md.

const (
	tablesCheck = "CALL zero_checks.temporary_tables()"
	// noTables is the text of the signal by which the procedure answers. Any other answer proves nothing.
	noTables = "the session has no temporary table"
	// clearSignal uses a table, so that the client's SHOW WARNINGS does not list the procedure's answer.
	clearSignal = "DO (SELECT 1 FROM (SELECT 1) t)"
)

// checkTables returns the statements of the question, for a session outside a transaction.
func checkTables(autocommit bool) []string {
	if autocommit {
		return []string{tablesCheck, clearSignal}
	}
	return []string{tablesCheck, clearSignal, "COMMIT AND NO CHAIN NO RELEASE"} // on MySQL the procedure opens a transaction
}

// hiddenTables is what a session knows about the temporary tables of routines and dynamic SQL.
type hiddenTables struct {
	reason string // why the session may have one; "": it has none
	own    int    // temporary tables that the client's own statements have created on the current connection
}

// noteTables records what an answered command means for the hidden temporary tables.
func (s *session) noteTables(x *exchange) {
	info, h := x.info, &s.state.hidden
	if x.err != nil || len(info.Effects) == 0 {
		return
	}
	var creates, drops bool
	for _, effects := range info.Effects {
		for _, e := range effects {
			creates, drops = creates || e.Kind == sqltext.EffTempTable, drops || e.Kind == sqltext.EffDropTable
		}
	}
	if drops && h.reason != "" {
		s.state.unseen = cmp.Or(s.state.unseen, "DROP TABLE") // the next question may find none
	}
	if info.Count != 1 || !creates || !x.cmd.complete {
		return
	}
	text := x.cmd.body()
	if x.stmt != nil {
		text = x.stmt.text
	}
	if !bytes.Contains(text, []byte("/*!")) && !bytes.Contains(text, []byte("/*M!")) { // the server may have skipped the statement
		h.own++
	}
}

// forgetDroppedTables forgets the session's temporary tables if the server proves that none is left. It returns only
// errors of the connection.
func (s *session) forgetDroppedTables(b *backend.Conn) error {
	if len(s.state.tempTables) == 0 && s.state.hidden.reason == "" {
		return nil
	}
	if len(s.state.once) > 0 || s.state.nextTransaction || len(s.state.pins) > 0 {
		return nil // the question ends a transaction, which would use up a SET TRANSACTION or a gtid_next
	}
	s.state.left.lose(sqltext.LeftWarnings)
	if err := b.ReadWithin(s.questionTimeout(b)); err != nil {
		return err
	}
	_, err := b.RunAll(checkTables(s.autocommit()))
	answer, answered := errors.AsType[*packet.Error](err)
	switch {
	case !answered:
		return err
	case answer.State == "45000" && answer.Message == noTables:
		s.state.tempTables, s.state.hidden.reason = nil, ""
	default:
		s.log.Debug("the session may have temporary tables", "user", s.user.Name, "code", answer.Code)
	}
	return nil
}
