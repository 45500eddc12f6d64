package replay

import (
	"context"
	"time"

	"github.com/zerokeeper/zero/proxy/gate"
	"github.com/zerokeeper/zero/proxy/mysql/internal/backend"
	"github.com/zerokeeper/zero/proxy/mysql/internal/confirmed"
	"github.com/zerokeeper/zero/proxy/mysql/internal/frontend"
	"github.com/zerokeeper/zero/proxy/mysql/internal/link"
	"github.com/zerokeeper/zero/proxy/mysql/internal/state"
	"github.com/zerokeeper/zero/proxy/mysql/packet"
	"github.com/zerokeeper/zero/proxy/mysql/sqltext"
	"github.com/zerokeeper/zero/transport/lease"
)

// Recovery is what one session knows about a transaction that has lost its server, or may lose it. Only the session's goroutine
// uses it. The session of a user without Replay begins no try, so it has no journal and never a loss, but it can be aborted.
type Recovery struct {
	shared *Shared
	state  *state.State

	progress
	journal    *Journal      // nil before the first try
	answeredAt lease.Instant // the server connection was alive then
	aborted    *packet.Error // answers the next command, because no command was there to get it

	variablesInDoubt bool    // at the latest loss, a trigger may have changed a user variable
	remains          remains // after the latest Run
	deadlock         deadlock
}

// NewRecovery returns the Recovery of the session whose state is st. The session must Close it.
func (s *Shared) NewRecovery(st *state.State) Recovery { return Recovery{shared: s, state: st} }

// BeginTry precedes each try of a client's command on the primary, whose history is given. The answer must pass through tap on its
// way to client. afterReplay says that the transaction has run again since the previous try.
func (r *Recovery) BeginTry(x *state.Statement, history confirmed.History, hasTicket bool, client *link.Link) (tap *Tap, afterReplay bool) {
	afterReplay = r.try(hasTicket)
	r.openJournal(x, history)
	r.journal.Tap.Begin(x.Cmd.Code(), x.Info.Returning, client)
	x.KeepsTime = r.journal.Started
	// The rest of a read's answer must have the time of its start. A write runs beside other clients' writes, so it gets a new time.
	_, told := r.journal.Tap.Told()
	if !told || x.Info.Class >= sqltext.ClassDML || x.Info.Unseen != "" {
		x.Time = ""
	}
	return &r.journal.Tap, afterReplay
}

func (r *Recovery) openJournal(x *state.Statement, history confirmed.History) {
	if r.journal == nil {
		r.journal = r.shared.NewJournal()
	}
	r.journal.Before(r.state, x, history)
}

// Yields reports whether the try that has just begun gives this proxy's other replays a head start. A transaction that has kept its
// connection goes on, because a replay may wait for its locks. The COMMIT of a replayed transaction waits, because it would
// change what the others have read.
func (r *Recovery) Yields(x *state.Statement, afterReplay bool) bool {
	keptConnection := r.state.InTransaction() && !afterReplay
	return r.shared.Busy() && r.phase == inFlight && !keptConnection && !r.OnlyFreesLocks(x)
}

// OnlyFreesLocks reports whether a command ends a transaction without a commit, so that it never waits for replays.
func (r *Recovery) OnlyFreesLocks(x *state.Statement) bool {
	return onlyEnds(x.Info) && (x.Info.NeverCommits || !r.state.InTransaction())
}

// StartOver drops the loss of a command that needs no replay, so that the command does not wait for itself.
func (r *Recovery) StartOver() { r.rest() }

// Answered records a command whose try has its complete answer.
func (r *Recovery) Answered(x *state.Statement, hasTicket bool) {
	r.journal.Record(r.state, x)
	r.journal.Tap.Forget()
	r.answer()
	if !x.InTx && hasTicket {
		r.answeredAt = lease.Now() // once for each transaction, because this clock takes a system call
	}
}

// AnsweredAt is the value for Signs.Answered.
func (r *Recovery) AnsweredAt() lease.Instant { return r.answeredAt }

// BeforeSplit precedes whatever a split transaction sends for the command x outside a try: the read on the replica, or a
// statement of the proxy's on the primary. With autocommit off, that statement opens the transaction.
func (r *Recovery) BeforeSplit(x *state.Statement, history confirmed.History) {
	if !r.state.InTransaction() {
		r.answeredAt = lease.Now()
	}
	r.openJournal(x, history)
}

// TapReplica follows BeforeSplit. It returns the tap for a replica's answer, which a replay compares too.
func (r *Recovery) TapReplica(x *state.Statement) *Tap {
	r.journal.Tap.Begin(x.Cmd.Code(), false, nil)
	return &r.journal.Tap
}

// ReplicaAnswered records the read whose answer has passed through the tap of TapReplica.
func (r *Recovery) ReplicaAnswered(x *state.Statement) { r.journal.Record(r.state, x) }

// Chain starts the journal of a transaction that the end of another has opened. caps are the client's.
func (r *Recovery) Chain(caps uint32, history confirmed.History) {
	r.journal.Chain(r.state, caps, history)
}

// Replayable reports whether all of the open transaction is recorded.
func (r *Recovery) Replayable() bool { return r.journal.Replayable() }

// Forbid rules the replay of the open transaction out.
func (r *Recovery) Forbid(why string) {
	if r.journal != nil {
		r.journal.Forbid(why)
	}
}

// Committed forgets a transaction whose commit its marker has proven, so that no later loss runs it again.
func (r *Recovery) Committed() {
	r.rest()
	r.Forbid("it has committed")
}

// EndCommand frees what no open transaction needs. An aborted transaction keeps its refusal and its journal for Explain and Pardon.
func (r *Recovery) EndCommand() {
	r.rest()
	if r.journal == nil || r.aborted != nil {
		return
	}
	r.journal.Tap.Forget()
	r.forgetRefusal()
	if !r.state.InTransaction() {
		r.journal.Clear()
	}
}

// Close ends the session's part in replays. The end of its connection is then no loss.
func (r *Recovery) Close() {
	r.rest()
	if r.journal != nil {
		r.journal.Clear()
		r.journal = nil
	}
}

// NoteLoss precedes the end of the session's connection b. If that ends a transaction or a command in flight, the session is Lost.
func (r *Recovery) NoteLoss(host Host, g *gate.Gate, peers *Peers, b *backend.Conn) {
	if r.journal != nil && r.atStake(r.state.InTransaction()) {
		r.variablesInDoubt = r.state.VariablesInDoubt()
		r.lose(r.shared.NewLoss(g, peers, b, host.Signs(nil)))
	}
}

// Lost reports whether a loss waits for Recover.
func (r *Recovery) Lost() bool { return r.phase == lost }

// Replaying reports whether Recover is running.
func (r *Recovery) Replaying() bool { return r.phase == replaying }

// MaySurvive reports whether a replay could follow if the connection failed under the running command x.
func (r *Recovery) MaySurvive(x *state.Statement) bool {
	return r.Replaying() || r.Replayable() && r.state.CannotHaveCommitted(x)
}

// MakeFinal makes Recover refuse the noted loss, if there is one.
func (r *Recovery) MakeFinal(why *Refusal) {
	if r.loss != nil {
		r.loss.Final = why
	}
}

// Evict is Loss.Evict for the noted loss, if there is one.
func (r *Recovery) Evict(ctx context.Context, host Host, c *backend.Conn, timeout time.Duration) error {
	if r.loss == nil {
		return nil
	}
	return r.loss.Evict(ctx, host, c, timeout)
}

// Recover decides the loss of a session that is Lost, as Run.Recover does. pending is nil between two commands.
func (r *Recovery) Recover(ctx context.Context, host Host, position *confirmed.Position, pending *Pending, timeout time.Duration, cause error) *Refusal {
	r.beginReplay()
	defer r.rest()
	run := Run{Host: host, Journal: r.journal, Loss: r.loss, State: r.state, Confirmed: position, Pending: pending, Timeout: timeout}
	why := run.Recover(ctx, cause)
	r.remains = run.remains(why)
	r.conclude(why)
	return why
}

// Refused reports whether Explain adds a reason to the client's error.
func (r *Recovery) Refused() bool {
	return r.aftermath == refused || r.aftermath == replayedThenRefused
}

// Explain completes an error of the proxy's own for cmd. seq is that of the packet before the error, which follows any part of
// an answer that the client has.
func (r *Recovery) Explain(cmd *frontend.Command, seq byte, e *packet.Error) (byte, *packet.Error) {
	if r.journal == nil {
		return seq, e
	}
	if last, told := r.journal.Tap.Told(); told && seq == cmd.Seq {
		seq = last
	}
	if r.Refused() {
		e = packet.Errorf(e.Code, e.State, "%s; not replayed: %s", e.Message, r.refusal.Why)
	}
	return seq, e
}

// Abort keeps the error of a lost transaction for the client's next command.
func (r *Recovery) Abort(e *packet.Error) { r.aborted = e }

// Aborted returns the error of Abort, or nil.
func (r *Recovery) Aborted() *packet.Error { return r.aborted }

// Pardon takes each command after Abort. If the command is the lost transaction's ROLLBACK, or the COMMIT of plain reads,
// Pardon withdraws the error and reports true: the session then goes on.
func (r *Recovery) Pardon(cmd *frontend.Command, classify func(*frontend.Command, []byte) *sqltext.Analysis) bool {
	switch cmd.Code() { // these have no answer, so the session drops them
	case packet.ComStmtClose:
		r.state.Prepared.Close(cmd, nil)
	case packet.ComStmtSendLongData: // a later execution would lack the data
		r.forgetRefusal()
	}
	if !r.Refused() || r.refusal.Reason == Ended || cmd.Code() != packet.ComQuery {
		return false
	}
	if text, ok := cmd.QueryText(); !ok || !r.journal.needless(r.state, classify(cmd, text), r.remains) {
		return false
	}
	r.aborted = nil
	r.forgetRefusal()
	return true
}
