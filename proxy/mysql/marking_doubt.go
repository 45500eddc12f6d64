package mysql

import (
	"context"
	"errors"
	"fmt"

	"github.com/zerokeeper/zero/proxy/gate"
	"github.com/zerokeeper/zero/proxy/mysql/internal/backend"
	"github.com/zerokeeper/zero/proxy/mysql/internal/confirmed"
	"github.com/zerokeeper/zero/proxy/mysql/internal/link"
	"github.com/zerokeeper/zero/proxy/mysql/internal/outcome"
	"github.com/zerokeeper/zero/proxy/mysql/internal/replay"
	"github.com/zerokeeper/zero/proxy/mysql/internal/resend"
	"github.com/zerokeeper/zero/proxy/mysql/internal/state"
	"github.com/zerokeeper/zero/proxy/mysql/packet"
)

var errRowsRelayed = replay.Refuse(replay.TooLarge, "the client has a part of the rows of RETURNING")

// afterMarkedFailure is afterFailure, except that it first asks the marker of a commit that may have happened.
func (s *session) afterMarkedFailure(ctx context.Context, b *backend.Conn, x *exchange, err error) (again bool, _ error) {
	m := x.marked
	if errors.Is(err, outcome.ErrDismissed) {
		err = fmt.Errorf("%w: %v", errKilledUnderway, err) // a replay must not undo a KILL
	}
	_, clientFailed := errors.AsType[*link.PassError](err)
	_, refused := errors.AsType[*packet.Error](err)
	switch {
	case m == nil, clientFailed, errors.Is(err, errFenced):
	case !x.sent:
		if m.Wrapped && (refused || errors.Is(err, errQueryKilled) || errors.Is(err, errLeaseOver)) { // the session keeps its connection
			if failure := m.RollBack(b); failure != nil {
				err = fmt.Errorf("roll back: %v", failure) // not wrapped: a refusal is not the answer to the client's command
			}
		}
	case m.Wrapped && !m.Answer.InDoubt:
		x.uncommitted = true
	case m.Unmarked != nil: // R40: the marker would deny a commit that has happened
		s.forbidReplay(b, replay.ErrCommit)
	default:
		b.PassTo(nil) // drops the part of the answer that the relay has read
		x.tap.Forget()
		if !m.Answer.Streamed {
			x.began, x.seq = false, x.Cmd.Seq
		}
		s.noteLoss(b)
		_ = b.Net.Close() // so that the server ends the first attempt
		s.ctl.releaseTicket()
		examiner := outcome.Examiner{Host: outcomeHost{s}, Confirmed: s.group.Confirmed, Wait: s.backendWait(), Executed: ownExecuted, ReadExecuted: readExecuted}
		committed, why := examiner.Decide(ctx, m)
		switch {
		case why != nil:
			s.srv.stats.outcomes.undecided.Add(1)
			s.forbidReplay(b, replay.ErrCommit)
			s.srv.warn("a marker has not decided its commit: the client gets \"outcome unknown\"", "user", s.user.Name, "error", why)
		case committed:
			s.srv.stats.outcomes.confirmed.Add(1)
			return false, s.answerCommitted(ctx, b, x)
		default:
			s.srv.stats.outcomes.barred.Add(1)
			x.uncommitted = true
		}
	}
	if m != nil {
		if m.Answer.Streamed {
			s.forbidReplay(b, errRowsRelayed)
		}
		x.unmark()
	}
	return s.afterFailure(b, x, err)
}

// forbidReplay makes the loss of b final.
func (s *session) forbidReplay(b *backend.Conn, why *replay.Refusal) {
	s.noteLoss(b)
	s.recovery.MakeFinal(why)
}

// withTicket waits for a writable primary, and runs work under a ticket. It fails unless the ticket is still valid afterwards.
func (s *session) withTicket(ctx context.Context, work func(context.Context, gate.Primary) error) error {
	ctx, done, err := s.ctl.beginWait(ctx)
	if err != nil {
		return err
	}
	defer done()
	s.srv.stats.held.Add(1)
	ticket, err := s.group.Gate.AcquireFor(ctx, gate.Need{Single: true})
	s.srv.stats.held.Add(-1)
	if err == nil {
		s.ctl.holdTicket(ticket)
		defer s.ctl.releaseTicket()
		if err = work(ctx, ticket.Primary()); err == nil {
			return s.ctl.maySend() // R12c
		}
	}
	if why := context.Cause(ctx); errors.Is(why, errQueryKilled) || errors.Is(why, errClientGone) {
		return outcome.ErrCancelled
	}
	return err
}

// answerCommitted gives the client the OK of a commit that its marker has proven. b is closed. No later failure may turn that
// OK into an error, because the client would then repeat the transaction.
func (s *session) answerCommitted(ctx context.Context, b *backend.Conn, x *exchange) error {
	m := x.marked
	s.commits.Committed(m)
	x.unmark()
	x.commit, s.wrote = confirmed.Commit{}, false
	x.losses = resend.Record{} // what commitAgain sends has nothing left to commit
	s.recovery.Committed()
	x.tap = nil
	s.ctl.kills.take()
	if !m.Wrapped {
		state.PinUnchecked(&s.state)
		return s.commitAgain(ctx, x)
	}
	defer s.loseBackend()
	b.Discard()
	b.PutBack(m.Answer.Packets())
	b.PassTo(&s.client.Link)
	if err := errors.Join(s.relay(b, x), b.Pass()); err != nil {
		return fmt.Errorf("client: %w", err)
	}
	s.commits.Keep(&m.Answer)
	s.srv.stats.queries.Add(1)
	x.Check = m.Check
	s.state.Recorder(b).RecordAnswer(&x.Statement)
	state.PinUnchecked(&s.state)
	return nil
}

// commitAgain runs the committing statement on a new connection. It finds nothing to commit there, and does the rest of its
// work: it may open the next transaction, or turn autocommit on. If that fails, the error answers the client's next command.
func (s *session) commitAgain(ctx context.Context, x *exchange) error {
	s.loseBackend()
	lost := s.errLost(errServerGone.Error())
	for range maxTries {
		x.InTx, x.sent, x.began, x.Err = false, false, false, nil
		x.Restart()
		x.divert(nil)
		b, err := s.admit(ctx, x)
		if err != nil {
			errors.As(err, &lost)
			break
		}
		if s.perform(b, x) == nil && x.Err == nil {
			x.diverted = false
			if err := s.sendOK(x.Cmd); err != nil {
				return err
			}
			defer s.chainJournal()
			return s.afterAnswer(b, x)
		}
		s.loseBackend()
		s.ctl.releaseTicket()
	}
	s.recovery.Abort(lost)
	x.Err = nil
	return s.sendOK(x.Cmd)
}
