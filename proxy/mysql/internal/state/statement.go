package state

import (
	"bytes"
	"slices"

	"github.com/zerokeeper/zero/proxy/mysql/internal/frontend"
	"github.com/zerokeeper/zero/proxy/mysql/internal/prepared"
	"github.com/zerokeeper/zero/proxy/mysql/packet"
	"github.com/zerokeeper/zero/proxy/mysql/sqltext"
)

// Statement is a client's command on its way through a server: what it says, and what the server has answered so far.
type Statement struct {
	Cmd      *frontend.Command
	Info     *sqltext.Analysis // of the SQL that the command runs
	Stmt     *prepared.Stmt    // the statement that a COM_STMT_ command names
	Prepares *sqltext.Analysis // of the text of a COM_STMT_PREPARE

	namesLogBin bool // see State.LogBinUse

	InTx    bool          // the command was sent inside a transaction
	Cursor  bool          // the server has opened a cursor
	Rows    uint32        // of all results; the count stops above MaxFoundRows
	Results int           // the number of complete results
	Last    packet.OK     // the end of the latest result
	Err     *packet.Error // the ERR packet that ended the answer

	LastGTID   string // that MariaDB has reported with the end of the current result
	GTIDHidden bool   // that report has a variable that may stand in the place of last_gtid

	KeepsWarnings bool             // the command is no statement, so MySQL goes on with the previous count of warnings
	OtherWarnings uint16           // those that MySQL counts for the command, and that Last lacks
	CountSaved    bool             // the proxy's own COMMIT has overwritten ROW_COUNT(), which package outcome keeps
	Supplied      sqltext.Leftover // the ROW_COUNT() or the warnings that package outcome gives the command
	Check         *Check           // that the proxy has sent between the command and its own COMMIT, or nil

	KeepsTime bool   // the command may be replayed, so it gets a stamp if it can use the time
	Time      string // the value of timestamp with which it has run, and runs again; "" is none
	Replayed  bool   // it is a step of a replay

	hasCount bool     // SupplyCount has replaced the query
	watched  bool     // the tracker watches whether the command uses up a SET TRANSACTION
	captures []string // variables whose values are to be read from the server
}

// Restart forgets the results, before the command is sent again.
func (x *Statement) Restart() { x.Results, x.Rows, x.Check, x.captures = 0, 0, nil, nil }

// Text returns the SQL of a query or an execution, or nil.
func (x *Statement) Text() (text []byte) {
	switch x.Cmd.Code() {
	case packet.ComQuery:
		text, _ = x.Cmd.QueryText()
	case packet.ComStmtExecute:
		text = x.Stmt.Text
	}
	return text
}

// EndsTransaction reports whether the command may end its transaction. The test is coarse, because
// COMMIT shares ClassSession with other statements, and has no part in the class of a text of several.
func (x *Statement) EndsTransaction() bool {
	return x.Info != sqltext.InfoSession && (x.Info.Class == sqltext.ClassSession || x.Info.Class == sqltext.ClassBegin || x.Info.Count > 1)
}

// preparesStatement reports whether the command is COM_STMT_PREPARE or contains PREPARE.
func (x *Statement) preparesStatement() bool {
	return x.Prepares != nil || slices.ContainsFunc(slices.Concat(x.Info.Effects...), func(e sqltext.Effect) bool { return e.Kind == sqltext.EffPrepare })
}

// looksBack are words of statements that ask about the statement before them.
var looksBack = [][]byte{[]byte("FOUND_ROWS"), []byte("ROW_COUNT"), []byte("WARNING"), []byte("ERROR"), []byte("DIAGNOSTICS")}

// asksAboutLast reports whether a statement may ask about the previous statement.
func (x *Statement) asksAboutLast() bool {
	var text []byte
	switch {
	case x.Stmt != nil:
		text = x.Stmt.Text
	case x.Cmd.Code() == packet.ComQuery || x.Cmd.Code() == packet.ComStmtPrepare:
		text = x.Cmd.Body()
	}
	text = bytes.ToUpper(text)
	for _, word := range looksBack {
		if bytes.Contains(text, word) {
			return true
		}
	}
	return false
}
