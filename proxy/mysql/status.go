package mysql

import (
	"slices"

	"github.com/zerokeeper/zero/proxy/mysql/internal/backend"
	"github.com/zerokeeper/zero/proxy/mysql/packet"
	"github.com/zerokeeper/zero/proxy/mysql/sqltext"
)

// Several status flags of an answer say less than their names do. DESIGN.md lists them.

const (
	statusReadOnlyTransaction uint16 = 1 << 13
	transactionFlags                 = packet.StatusInTrans | statusReadOnlyTransaction
	// lastingFlags describe the session. The others describe one result, so the proxy's own OK must not repeat them.
	lastingFlags = transactionFlags | backend.SessionFlags
)

// noteStatus records the flags of an answer to a text.
func (s *session) noteStatus(status uint16, info *sqltext.Analysis) {
	if changed := (s.status ^ status) & backend.ModeFlags; changed != 0 {
		if s.state.falseModes ^= changed; info.Dynamic || hasEffect(info, setsMode) {
			s.state.falseModes = 0
		}
	}
	if status&(packet.StatusInTrans|packet.StatusAutocommit) != 0 {
		s.state.savepoint = false // from here on the flag tells
	}
	s.status = status & lastingFlags
}

// xaUntouched are the errors that leave an XA transaction as it was: a syntax error, XAER_NOTA, XAER_INVAL, XAER_RMFAIL
// and XAER_OUTSIDE.
var xaUntouched = []uint16{1064, 1397, 1398, 1399, 1400}

// noteFailedXA records that a statement has finished an XA transaction with an error, such as XA_RBDEADLOCK.
func (s *session) noteFailedXA(x *exchange) {
	finishes := func(e sqltext.Effect) bool { return e.Kind == sqltext.EffXAFinish }
	if s.state.xa && x.results < len(x.info.Effects) && slices.ContainsFunc(x.info.Effects[x.results], finishes) && !slices.Contains(xaUntouched, x.err.Code) {
		s.state.xa = s.status&packet.StatusInTrans != 0
	}
}

func setsMode(e sqltext.Effect) bool {
	return e.Key == "sql_mode" && (e.Kind == sqltext.EffSet || e.Kind == sqltext.EffCapture)
}

func hasEffect(info *sqltext.Analysis, match func(sqltext.Effect) bool) bool {
	return slices.ContainsFunc(info.Effects, func(effects []sqltext.Effect) bool { return slices.ContainsFunc(effects, match) })
}

// modes returns the flags of the sql_mode by which the server reads the next text. A server restores sql_mode after a
// routine and after SET STATEMENT, but its answer has the flags of the mode inside.
func (s *session) modes() uint16 { return (s.status ^ s.state.falseModes) & backend.ModeFlags }

func (s *session) noBackslash() bool { return s.modes()&packet.StatusNoBackslashEscapes != 0 }

// defersCommit reports whether a write stays uncommitted. Under LOCK TABLES alone, each write commits.
func (s *session) defersCommit() bool { return s.status&packet.StatusInTrans != 0 || !s.autocommit() }

// asksForCursor reports whether a command is an execution with CURSOR_TYPE_READ_ONLY.
func asksForCursor(cmd *command) bool {
	return cmd.code() == packet.ComStmtExecute && len(cmd.data) > 5 && cmd.data[5]&1 != 0
}

// opensCursor reports whether the status after the columns means that the client fetches the rows later. A routine's own
// cursor sets the flag too. A CALL opens none for its client, and its rows are never its last result.
func (x *exchange) opensCursor(status uint16) bool {
	return x.wantsCursor && status&(packet.StatusCursorExists|packet.StatusMoreResults) == packet.StatusCursorExists
}
