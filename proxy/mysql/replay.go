package mysql

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/zerokeeper/zero/proxy/mysql/internal/backend"
	"github.com/zerokeeper/zero/proxy/mysql/internal/frontend"
	"github.com/zerokeeper/zero/proxy/mysql/internal/outcome"
	"github.com/zerokeeper/zero/proxy/mysql/internal/replay"
	"github.com/zerokeeper/zero/proxy/mysql/packet"
	"github.com/zerokeeper/zero/transport/lease"
)

// This file has the hooks for a user with Replay. Package replay decides, and acts through replay_host.go.

// Replays lets new work of a host group wait for the replays of other proxies.
type Replays = replay.Peers

// recovery is what a session knows about a transaction that has lost its server, or may lose it.
type recovery struct {
	aborted *packet.Error // answers the next command after an idle transaction was aborted

	// The rest is only for a user with Replay.
	journal     *replay.Journal
	marks       outcome.Session
	underway    bool          // a command of the client's has a ticket and no complete answer
	answeredAt  lease.Instant // the server connection was alive then
	loss        *replay.Loss  // nil unless a replay is still to be decided
	replaying   bool
	replayed    bool            // since the client's previous command
	notReplayed *replay.Refusal // for the client's error
}

// replayer tells a session's journal what happens.
type replayer struct{ s *session }

// before precedes each try of a client's command on the primary.
func (r replayer) before(ctx context.Context, b *backend.Conn, x *exchange) error {
	s := r.s
	if s.journal == nil {
		s.journal = s.srv.replays.NewJournal()
	}
	r.forgetLoss() // of a try that needed no replay
	s.journal.Before(&s.state, &x.Statement, s.group.Confirmed.History(b.Primary))
	x.tap, s.underway = &s.journal.Tap, s.ctl.ticket != nil
	x.tap.Begin(x.Cmd.Code(), x.Info.Returning, cmp.Or(x.sink, &s.client.Link))
	replayed := s.replayed
	s.replayed = false
	if replayed { // the replayed writes have put in doubt again what exchange had checked and read back
		if err := s.inspector().CheckBefore(&x.Statement); err != nil {
			return err
		}
		if err := s.inspector().ReadBackBefore(&x.Statement); err != nil {
			return err
		}
	}
	// A transaction that has kept its connection goes on, and so does a COMMIT, because a replay may wait for their locks.
	if (s.srv.replays.Busy() || s.group.Replays.Waiting()) && s.underway && (replayed || !s.state.InTransaction()) && !x.Info.Ends(0) {
		waiting, done, err := s.ctl.beginWait(ctx)
		if err != nil {
			return nil // the session is ending, and waits for nobody
		}
		s.srv.replays.Yield(waiting, s.group.Gate, b.Primary)
		s.group.Replays.Yield(waiting)
		done()
		if errors.Is(context.Cause(waiting), errQueryKilled) {
			return errQueryKilled
		}
	}
	return nil
}

// afterAnswer is session.afterAnswer, and records the command.
func (r replayer) afterAnswer(b *backend.Conn, x *exchange) error {
	s := r.s
	s.journal.Record(&s.state, &x.Statement)
	x.tap.Forget()
	s.underway = false
	if !x.InTx && s.ctl.ticket != nil {
		s.answeredAt = lease.Now() // once for each transaction, because this clock takes a system call
	}
	err := s.afterAnswer(b, x)
	if err == nil && replay.Chains(&x.Statement) {
		r.chain()
	}
	return err
}

// chain starts the journal of a transaction that the end of another has opened.
func (r replayer) chain() {
	if s := r.s; s.state.InTransaction() && s.ctl.backend != nil {
		s.journal.Chain(&s.state, s.client.Caps, s.group.Confirmed.History(s.ctl.backend.Primary))
	}
}

// committed forgets a transaction that its marker has proven.
func (r replayer) committed(x *exchange) {
	r.forgetLoss()
	r.s.journal.Forbid("it has committed")
	x.tap, r.s.underway = nil, false
}

// afterCommand frees what no open transaction needs.
func (r replayer) afterCommand() {
	s := r.s
	r.forgetLoss()
	if s.journal == nil || s.aborted != nil {
		return
	}
	s.journal.Tap.Forget()
	s.underway = false
	s.notReplayed = nil
	if !s.state.InTransaction() {
		s.journal.Clear()
	}
}

// close ends the session's part in replays.
func (r replayer) close() {
	r.forgetLoss()
	if r.s.journal != nil {
		r.s.journal.Clear()
		r.s.journal = nil
	}
}

func (r replayer) forgetLoss() {
	if s := r.s; s.loss != nil {
		s.loss.Close()
		s.loss = nil
	}
}

// noteLoss precedes the end of the session's connection b.
func (r replayer) noteLoss(b *backend.Conn) {
	s := r.s
	if s.journal == nil || !s.user.Replay || s.replaying || s.loss != nil || !s.underway && !s.state.InTransaction() {
		return
	}
	s.loss = s.srv.replays.NewLoss(s.group.Gate, s.group.Replays, b, replayHost(r).Signs(nil))
}

// lossIn returns a connection failure in place of an ERR packet that only says that the server stops being the primary.
func (r replayer) lossIn(x *exchange, e *packet.Error) error {
	s := r.s
	if x.tap == nil || !s.replaying && !(s.journal.Replayable() && s.state.CannotHaveCommitted(&x.Statement)) && !x.repeatable() {
		return nil
	}
	if slices.Contains(disconnectErrors, e.Code) || readOnly(e) && (s.replaying || x.InTx && isHeld(s.group.Gate)) {
		return fmt.Errorf("%w: error %d", errKilledUnderway, e.Code)
	}
	return nil
}

// resumes reports whether a repeatable command may be retried although the client has a part of its answer.
func (x *exchange) resumes(err error) bool {
	return x.tap != nil && x.Results == 0 && !errors.Is(err, replay.ErrChanged) && !errors.Is(err, errReadWrites) && !errors.Is(err, packet.ErrMalformed)
}

// recover follows the loss of the connection, and reports whether the session goes on as if nothing had happened. x is the
// command that then needs another try, or nil. If recover fails, the session has neither a connection nor a ticket.
func (r replayer) recover(x *exchange, cause error) bool {
	s := r.s
	if s.loss == nil || s.replaying {
		return false
	}
	defer r.forgetLoss()
	s.ctl.releaseTicket()
	run := replay.Run{Host: replayHost(r), Journal: s.journal, Loss: s.loss, State: &s.state, Mark: s.group.Confirmed, Timeout: s.backendWait()}
	if x != nil {
		run.Pending = &replay.Pending{Statement: &x.Statement, Sent: x.sent, Began: x.began, Uncommitted: x.uncommitted,
			LastTry: x.tries+1 >= maxTries, Losses: x.losses}
	}
	rows, affected := s.activity.rows, s.activity.affected
	s.underway, s.replaying = false, true
	why := run.Recover(s.srv.ctx, cause)
	s.replaying, s.activity.rows, s.activity.affected = false, rows, affected
	if !s.state.Bound() {
		s.ctl.releaseTicket()
	}
	s.notReplayed = why
	if why != nil {
		s.log.Warn("a transaction has lost its server, and is not replayed", "host_group", s.group.Name, "user", s.user.Name,
			"connection", s.client.ID, "client", s.client.Remote, "reason", string(why.Reason), "why", why.Why)
		return false
	}
	s.replayed = true
	if x != nil {
		x.tries++
		x.sent, x.began, x.uncommitted, x.Err = false, false, false, nil
		x.Restart()
	}
	return true
}

// pardons reports whether the command after an aborted transaction is its ROLLBACK. The session then goes on.
func (r replayer) pardons(cmd *frontend.Command) bool {
	s := r.s
	switch cmd.Code() { // tellAborted drops these commands
	case packet.ComStmtClose:
		s.state.Prepared.Close(cmd, nil)
	case packet.ComStmtSendLongData:
		s.notReplayed = nil
	}
	if s.notReplayed == nil || s.notReplayed.Reason == replay.Ended || cmd.Code() != packet.ComQuery {
		return false
	}
	if text, ok := cmd.QueryText(); !ok || !s.journal.OnlyRollsBack(&s.state, s.classify(cmd, text)) {
		return false
	}
	s.aborted, s.notReplayed = nil, nil
	return true
}

// explain completes an error of the proxy's own. The error follows any part of an answer that the client has.
func (r replayer) explain(seq byte, e *packet.Error) (byte, *packet.Error) {
	if last, told := r.s.journal.Tap.Told(); told && seq == r.s.cmd.Seq {
		seq = last
	}
	if why := r.s.notReplayed; why != nil {
		e = packet.Errorf(e.Code, e.State, "%s; not replayed: %s", e.Message, why.Why)
	}
	return seq, e
}
