package replay

import (
	"github.com/zerokeeper/zero/proxy/mysql/internal/state"
	"github.com/zerokeeper/zero/proxy/mysql/packet"
	"github.com/zerokeeper/zero/proxy/mysql/sqltext"
)

// A refused replay can look like a deadlock: the transaction is gone, the client gets an error, and the session goes on. A client
// that missed that error would commit the rest of its transaction alone. Connectors do ignore the errors of a ping, a SET, a preparation
// or RELEASE SAVEPOINT, which never deadlock on a server. So the error stays due until a statement that can deadlock has got it.

// Verdict says what becomes of a command while a deadlock is due.
type Verdict uint8

// The verdicts.
const (
	Serve  Verdict = iota // the command does not need the transaction
	Fail                  // it gets the error of a deadlock
	HangUp                // the client has gone on despite that error, so its session ends
)

// deadlock is a refusal that the client has still to learn of.
type deadlock struct {
	why  *Refusal // nil: none is due
	told bool     // to a command whose error may have been ignored
}

// AsDeadlock follows a refusal by Recover. It reports whether the session can go on, and then makes the error due. pending is as
// for Recover.
func (r *Recovery) AsDeadlock(pending *Pending) bool {
	_, told := r.journal.Tap.Told()
	partlyAnswered := pending != nil && told && (pending.Info.Count > 1 || pending.Prepares != nil)
	if !r.remains.rolledBack || r.variablesInDoubt || r.state.Unmovable() != "" || partlyAnswered {
		return false
	}
	r.deadlock = deadlock{why: r.refusal}
	r.forgetRefusal()
	return true
}

// DeadlockDue reports whether the client still believes in a transaction that is gone.
func (r *Recovery) DeadlockDue() bool { return r.deadlock.why != nil }

// ForgetDeadlock is for a command that resets the session.
func (r *Recovery) ForgetDeadlock() { r.deadlock = deadlock{} }

// JudgeCommand takes each command for a server while a deadlock is due. pipelined says that the client has sent another behind it.
func (r *Recovery) JudgeCommand(x *state.Statement, pipelined bool) (Verdict, *Refusal) {
	d, info := r.deadlock, x.Info
	switch {
	case r.journal.needless(r.state, info, r.remains):
		r.ForgetDeadlock()
		return Serve, nil
	case (r.usesRows(x) || onlyEnds(info)) && !pipelined:
		r.ForgetDeadlock()
		r.state.RecordRollback()
	case d.told:
		return HangUp, d.why
	default:
		r.deadlock.told = true
	}
	return Fail, d.why
}

// usesRows reports whether a command is a statement that reads or writes a table.
func (r *Recovery) usesRows(x *state.Statement) bool {
	statements, _ := r.state.Mode().Words(x.Text())
	if len(statements) == 0 || statements[0][0] == "show" {
		return x.Cmd.Code() == packet.ComStmtBulkExecute
	}
	return firstOf(statements[0], "from", "insert", "update", "replace", "call") != ""
}

// remains is what a refused Run has found out about its transaction.
type remains struct {
	rolledBack bool // nothing of it has lasted, and another try by the client would harm no server
	onlyRead   bool // besides, it has neither written nor locked a row
}

// needless reports whether a text only ends the lost transaction, with the result that the loss has had.
func (j *Journal) needless(s *state.State, info *sqltext.Analysis, left remains) bool {
	return j.OnlyRollsBack(s, info) || left.onlyRead && onlyEnds(info) && s.Unmovable() == ""
}
