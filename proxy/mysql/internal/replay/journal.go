package replay

import (
	"slices"
	"strings"

	"github.com/zerokeeper/zero/proxy/mysql/internal/confirmed"
	"github.com/zerokeeper/zero/proxy/mysql/internal/frontend"
	"github.com/zerokeeper/zero/proxy/mysql/internal/prepared"
	"github.com/zerokeeper/zero/proxy/mysql/internal/resend"
	"github.com/zerokeeper/zero/proxy/mysql/internal/state"
	"github.com/zerokeeper/zero/proxy/mysql/packet"
	"github.com/zerokeeper/zero/proxy/mysql/sqltext"
)

const (
	stepBytes = 768 // what a step and its analysis take beside their texts, rounded up
	keptSteps = 16  // the room that a journal keeps between transactions
)

// Step is one answered command.
type Step struct {
	Info   *sqltext.Analysis
	Stmt   *prepared.Stmt // that the command names; nil if none
	Answer Answer
	// Implied: the client has not sent this START TRANSACTION, so there is no answer to compare.
	Implied bool
	// Losses has the replays whose connection has failed under this command.
	Losses resend.Record

	// Judge sets these two from the catalog.
	id        idUse
	onlyReads bool // the command neither writes nor locks a row

	time     string // see state.Statement.Time
	data     []byte
	bindings prepared.Bindings
	mode     sqltext.Mode
	caps     uint32
}

// Statement returns the command for one run, which may overwrite the statement id in it.
func (s *Step) Statement(forced Forced) state.Statement {
	x := state.Statement{Info: s.Info, Cmd: &frontend.Command{Size: len(s.data), Data: s.data, Caps: s.caps, Complete: true}}
	x.Replayed, x.KeepsTime, x.Time = true, s.time != "", forced.Time
	x.KeepsWarnings = s.data[0] == packet.ComInitDB
	if s.Stmt != nil {
		x.Stmt = s.Stmt.With(s.bindings)
	}
	return x
}

// Text returns the SQL that the step runs, or nil.
func (s *Step) Text() (text []byte) {
	switch s.data[0] {
	case packet.ComQuery:
		text, _ = packet.QueryText(s.data[1:], s.caps)
	case packet.ComStmtExecute, packet.ComStmtBulkExecute:
		text = s.Stmt.Text
	}
	return text
}

// Journal records one session's open transaction. Only the session's goroutine uses it.
type Journal struct {
	// Tap is for the client's current command.
	Tap Tap
	// History is that of the server, from before the first statement.
	History confirmed.History
	// Start is the session before the first statement, if Started.
	Start   state.Snapshot
	Started bool
	Steps   []Step

	shared    *Shared
	bytes     int64
	mode      sqltext.Mode // in which the server reads the current command
	refusal   *Refusal     // why the recording has stopped
	isolation bool         // the session's isolation level was set in this chain of transactions
}

// Replayable reports whether all of the open transaction is recorded. j may be nil.
func (j *Journal) Replayable() bool { return j != nil && j.refusal == nil }

// Refusal returns why the transaction is not recorded, or nil.
func (j *Journal) Refusal() *Refusal {
	if j.Tap.upload {
		return errUpload
	}
	return j.refusal
}

// Clear forgets the transaction.
func (j *Journal) Clear() {
	j.stop(nil)
	j.isolation = false
}

// Forbid rules the replay of the open transaction out.
func (j *Journal) Forbid(why string) {
	if j.refusal == nil {
		j.stop(Refuse(Session, why))
	}
}

// stop frees the memory. Nothing is recorded while why is set.
func (j *Journal) stop(why *Refusal) {
	j.refusal = why
	if !j.Started {
		return
	}
	j.shared.bytes.Add(-j.bytes)
	clear(j.Steps)
	if j.Steps = j.Steps[:0]; cap(j.Steps) > keptSteps {
		j.Steps = nil
	}
	j.bytes, j.Start, j.Started = 0, state.Snapshot{}, false
}

// Before precedes each try of a command. history is that of the command's server.
func (j *Journal) Before(s *state.State, x *state.Statement, history confirmed.History) {
	j.mode = s.Mode()
	if !s.InTransaction() {
		j.Clear()
		j.History = history
		if x.Info.Class == sqltext.ClassBegin || x.Info.Count > 1 || !s.Autocommit() {
			j.Start, j.Started = state.TakeSnapshot(s), true
		}
	} else if !j.Started && j.refusal == nil {
		j.refusal = errUnseen
	}
	if s.HoldsLock() {
		j.stop(errLocks)
	}
}

// Record adds an answered command, while its bytes are still in the client's buffer.
func (j *Journal) Record(s *state.State, x *state.Statement) {
	size := int64(stepBytes + len(x.Cmd.Data))
	for _, effects := range x.Info.Effects {
		for _, e := range effects {
			const effectBytes = 64
			size += int64(effectBytes + len(e.Key) + len(e.Text))
			j.isolation = j.isolation || e.Kind != sqltext.EffOneShot && strings.Contains(e.Key, "isolation")
			if e.Kind == sqltext.EffXAStart {
				j.stop(errXA)
			}
		}
	}
	switch {
	case s.HoldsLock() || s.LocksTables() || x.Info.Locks != nil:
		j.stop(errLocks)
	case j.refusal != nil, x.Prepares != nil: // an execution prepares its statement again
	case !j.Started:
		j.refusal = errUnseen
	case x.Err == nil && !s.InTransaction():
		j.Clear()
	case j.Tap.upload:
		j.stop(errUpload)
	case !x.Cmd.Complete, x.Stmt != nil && (x.Stmt.Text == nil || x.Stmt.LongDataLost()):
		j.stop(errTooLarge)
	default:
		j.add(x, size)
	}
}

func (j *Journal) add(x *state.Statement, size int64) {
	step := j.stepOf(x)
	step.Answer = j.Tap.Answer()
	if x.Stmt != nil {
		var bound int
		step.bindings, bound = x.Stmt.Bindings()
		size += int64(bound + len(x.Stmt.Text)) // the client may close the statement
	}
	j.bytes += size
	switch all := j.shared.bytes.Add(size); {
	case j.bytes > j.shared.MaxTransaction:
		j.stop(errTooLarge)
	case all > j.shared.MaxTotal:
		j.stop(errNoMemory)
	default:
		step.data = slices.Clone(step.data)
		j.Steps = append(j.Steps, step)
	}
}

func (j *Journal) stepOf(x *state.Statement) Step {
	return Step{Info: x.Info, Stmt: x.Stmt, time: x.Time, data: x.Cmd.Data, mode: j.mode, caps: x.Cmd.Caps}
}

// Chains reports whether an answered command has ended a transaction, so that an open one is new.
func Chains(x *state.Statement) bool {
	info := x.Info
	return x.InTx && x.Err == nil && (info.Count == 1 && info.Class == sqltext.ClassBegin || onlyEnds(info))
}

// onlyEnds reports whether a text is one statement that only ends the transaction, such as COMMIT or ROLLBACK.
func onlyEnds(info *sqltext.Analysis) bool {
	return info.Count == 1 && info.Class == sqltext.ClassSession && info.Ends(0)
}

// Chain starts over with the transaction that the end of the previous one has opened. caps are the client's.
func (j *Journal) Chain(s *state.State, caps uint32, history confirmed.History) {
	switch {
	case s.HoldsLock() || s.LocksTables():
		j.stop(errLocks)
	case j.isolation:
		j.stop(errChain)
	default:
		j.stop(nil)
		j.History, j.Start, j.Started = history, state.TakeSnapshot(s), true
		data := packet.AppendQuery(nil, caps, s.Reopening())[packet.HeaderSize:]
		j.Steps = append(j.Steps, Step{Info: infoBegin, Implied: true, data: data, caps: caps})
	}
}

var infoBegin = sqltext.Mode{}.Classify([]byte("BEGIN"), false, nil)

// executes reports whether the transaction has executed a prepared statement, so that a replay opens its cursor again.
func (j *Journal) executes(st *prepared.Stmt) bool {
	return slices.ContainsFunc(j.Steps, func(s Step) bool { return s.Stmt == st && s.data[0] == packet.ComStmtExecute })
}

// blank reports whether the transaction has only begun, so that its client has seen no data.
func (j *Journal) blank() bool {
	return len(j.Steps) == 0 || len(j.Steps) == 1 && j.Steps[0].Info.Class == sqltext.ClassBegin && j.Steps[0].Info.Count == 1
}

// OnlyRollsBack reports whether a text is a ROLLBACK whose work the loss of the connection has done, in a session that has lost
// nothing else.
func (j *Journal) OnlyRollsBack(s *state.State, info *sqltext.Analysis) bool {
	return onlyEnds(info) && info.NeverCommits && j.refusal != errXA && j.refusal != errLocks && s.Unmovable() == ""
}
