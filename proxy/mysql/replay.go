package mysql

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/zerokeeper/zero/proxy/mysql/internal/backend"
	"github.com/zerokeeper/zero/proxy/mysql/internal/replay"
	"github.com/zerokeeper/zero/proxy/mysql/packet"
)

// This file tells the session's replay.Recovery what happens to a user with Replay. replay_run.go has what a replay asks of the session.

// Replays makes the new writes of a host group wait for the replays of all proxies.
type Replays = replay.Peers

// beginTry precedes each try of a client's command on the primary.
func (s *session) beginTry(ctx context.Context, b *backend.Conn, x *exchange) error {
	x.InTx = s.state.InTransaction()
	tap, afterReplay := s.recovery.BeginTry(&x.Statement, s.group.Confirmed.History(b.Primary), s.ctl.ticket != nil, cmp.Or(x.sink, &s.client.Link))
	x.tap = tap
	if err := s.commits.SaveFromClock(&s.state, b, &x.Statement, s.srv.cfg.ReadTimeout); err != nil {
		return err
	}
	x.Supplied = s.commits.Supplies(&s.state, &x.Statement)
	if afterReplay { // the replayed writes have put in doubt again what exchange had checked and read back
		if err := s.inspector().CheckBefore(&x.Statement); err != nil {
			return err
		}
		if err := s.inspector().ReadBackBefore(&x.Statement); err != nil {
			return err
		}
	}
	if s.recovery.Yields(&x.Statement, afterReplay) {
		return s.yieldToReplays(ctx, b.Primary)
	}
	return nil
}

// afterJournaledAnswer is afterAnswer, and records the command.
func (s *session) afterJournaledAnswer(b *backend.Conn, x *exchange) error {
	s.recovery.Answered(&x.Statement, s.ctl.ticket != nil)
	err := s.afterAnswer(b, x)
	if err == nil && replay.Chains(&x.Statement) {
		s.chainJournal()
	}
	return err
}

// chainJournal starts the journal of a transaction that the end of another has opened.
func (s *session) chainJournal() {
	if s.state.InTransaction() && s.ctl.backend != nil {
		s.recovery.Chain(s.client.Caps, s.group.Confirmed.History(s.ctl.backend.Primary))
	}
}

// noteLoss precedes the end of the session's connection b.
func (s *session) noteLoss(b *backend.Conn) {
	if s.user.Replay {
		s.recovery.NoteLoss(replayHost{s}, s.group.Gate, s.group.Replays, b)
	}
}

// lossIn returns a connection failure in place of an ERR packet that only says that the server stops being the primary.
func (s *session) lossIn(x *exchange, e *packet.Error) error {
	mayGoOn := x.tap != nil && (s.recovery.MaySurvive(&x.Statement) || x.repeatable())
	if !mayGoOn {
		return nil
	}
	if slices.Contains(disconnectErrors, e.Code) || s.fencedBy(e) && (s.recovery.Replaying() || x.InTx && isHeld(s.group.Gate)) {
		return fmt.Errorf("%w: error %d", errKilledUnderway, e.Code)
	}
	return nil
}

// resumes reports whether a repeatable command may be retried although the client has a part of its answer.
func (x *exchange) resumes(err error) bool {
	return x.tap != nil && x.Results == 0 && !errors.Is(err, replay.ErrChanged) && !errors.Is(err, errReadWrites) && !errors.Is(err, packet.ErrMalformed)
}

// recoverLoss follows the loss of the connection, and reports whether the session goes on, perhaps with tellDeadlock. x is the
// command that then needs another try, or nil. After a refused replay, the session has neither a connection nor a ticket.
func (s *session) recoverLoss(x *exchange, cause error) bool {
	if !s.recovery.Lost() {
		return false
	}
	s.ctl.releaseTicket()
	var pending *replay.Pending
	if x != nil {
		pending = &replay.Pending{Statement: &x.Statement, Sent: x.sent, Began: x.began, Uncommitted: x.uncommitted,
			LastTry: !x.hasTriesLeft(), Losses: x.losses}
	}
	rows, affected := s.activity.rows, s.activity.affected
	why := s.recovery.Recover(s.srv.ctx, replayHost{s}, s.group.Confirmed, pending, s.backendWait(), cause)
	s.activity.rows, s.activity.affected = rows, affected
	if !s.state.Bound() {
		s.ctl.releaseTicket()
	} else if s.ctl.ticket != nil {
		s.declareOpenWork()
	}
	if why != nil {
		s.log.Warn("a transaction has lost its server, and is not replayed", "host_group", s.group.Name, "user", s.user.Name,
			"connection", s.client.ID, "client", s.client.Remote, "reason", string(why.Reason), "why", why.Why)
		if !s.group.RefusalAsDeadlock || !s.recovery.AsDeadlock(pending) {
			return false
		}
	}
	if x != nil {
		x.tries++
		x.sent, x.began, x.uncommitted, x.Err = false, false, false, nil
		x.Restart()
	}
	return true
}
