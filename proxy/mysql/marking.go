package mysql

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/zerokeeper/zero/proxy/gate"
	"github.com/zerokeeper/zero/proxy/mysql/internal/backend"
	"github.com/zerokeeper/zero/proxy/mysql/internal/link"
	"github.com/zerokeeper/zero/proxy/mysql/internal/outcome"
	"github.com/zerokeeper/zero/proxy/mysql/packet"
	"github.com/zerokeeper/zero/proxy/mysql/sqltext"
)

// claimWait bounds how long a commit waits for new markers. It then runs without one.
const claimWait = 10 * time.Second

// This file connects a session of a user with Replay to package outcome (R40). marking_doubt.go handles the failures.

// tryWithMarker replaces performSparingCommits in onPrimary. If it leaves x.marked set, afterMarkedFailure must follow.
func (s *session) tryWithMarker(ctx context.Context, b *backend.Conn, x *exchange) error {
	var query []byte
	if x.suppliesGTID && x.Stmt == nil {
		query = x.body
	}
	text, err := s.commits.Supply(&s.state, b, &x.Statement, query)
	if err != nil {
		return err
	}
	if text != nil {
		defer x.replaceText(text)()
	}
	err = s.performMarked(ctx, b, x)
	if err != nil || x.marked == nil {
		return err
	}
	// A write that has returned an error was rolled back. A COMMIT that has done so leaves the marker's count unknown.
	if why := x.marked.Unmarked; why != nil {
		s.countUnmarked(why)
	} else if x.Err == nil {
		s.commits.Committed(x.marked)
		s.srv.stats.outcomes.marked.Add(1)
	}
	x.unmark()
	return nil
}

// replaceText makes a query or an execution run another text, until undo is called.
func (x *exchange) replaceText(text []byte) (undo func()) {
	body, supplies := x.body, x.suppliesGTID
	x.suppliesGTID = true
	if x.Stmt != nil {
		text, x.Stmt.Text = x.Stmt.Text, text
	} else {
		x.body = packet.AppendPackets(nil, slices.Concat(x.Cmd.Data[:len(x.Cmd.Data)-len(x.Text())], text))
	}
	return func() {
		x.body = body
		x.suppliesGTID = supplies
		if x.Stmt != nil {
			x.Stmt.Text = text
		}
	}
}

// unmark gives the try's marker back, if it has one.
func (x *exchange) unmark() {
	x.marked.Finish()
	x.marked = nil
}

// performMarked is performSparingCommits, with a marker if the command commits a write.
func (s *session) performMarked(ctx context.Context, b *backend.Conn, x *exchange) error {
	err := s.changeMarker(ctx, b, x)
	if err == nil {
		err = s.performSparingCommits(ctx, b, x)
	}
	unmarked, ok := errors.AsType[*outcome.UnmarkedError](err)
	if !ok {
		return err
	}
	x.unmark()
	if x.sent && x.Stmt != nil {
		x.Stmt.Unbind()
	}
	x.sent, b.Busy = false, false
	switch e, refused := errors.AsType[*packet.Error](unmarked.Err); {
	case refused && s.waitsForFence(x, e):
		return errFenced
	case refused && readOnly(e) && x.InTx && s.recovery.Replayable(): // the server would refuse COMMIT too
		return errFenceEnded
	case refused && e.Code == packet.CodeQueryInterrupted:
		return errQueryKilled
	}
	s.countUnmarked(unmarked.Err)
	return s.performSparingCommits(ctx, b, x)
}

// countUnmarked counts a commit without a marker, and logs a reason that an administrator can remove.
func (s *session) countUnmarked(why error) {
	switch e, refused := errors.AsType[*packet.Error](why); {
	case refused && e.Code == packet.CodeQueryInterrupted: // nothing has committed
		return
	case refused && (readOnly(e) || e.Code == codeReadOnlyTransaction), errors.Is(why, outcome.ErrUnsuited):
	default:
		s.srv.warn("committing without a marker, so a failure would give \"outcome unknown\"", "user", s.user.Name, "error", why)
	}
	s.srv.stats.outcomes.unmarked.Add(1)
}

// changeMarker changes a marker if the command commits a write, and sets x.marked.
func (s *session) changeMarker(ctx context.Context, b *backend.Conn, x *exchange) error {
	if s.ctl.ticket == nil || !s.group.Site.Writes() { // R49: a standby logs no marker
		return nil
	}
	attempt, err := s.commits.Plan(&s.state, &x.Statement, s.group.Confirmed.History(b.Primary))
	if attempt == nil {
		return err
	}
	if s.ctl.kills.take() && !x.fenced.IsZero() { // as in perform
		return errQueryKilled
	}
	if x.InTx {
		s.ctl.changed = true // by the marker, if by nothing else
		s.declare(gate.UseWrites)
	}
	marker, err := s.takeMarker(ctx, b)
	if err != nil {
		return err
	}
	attempt.Use(marker)
	x.marked = attempt
	if err := s.awaitLease(); err != nil { // R12b
		return err
	}
	if err := s.commits.Change(&s.state, b, attempt, s.srv.cfg.AnswerTimeout); err != nil {
		return err
	}
	if attempt.Wrapped {
		if err := s.beginAround(b, x); err != nil {
			return err
		}
	}
	if s.ctl.kills.take() && attempt.Wrapped || attempt.Killed { // the server has forgotten a KILL QUERY that came before the write
		return errQueryKilled
	}
	return nil
}

// beginAround opens the transaction around a write with autocommit.
func (s *session) beginAround(b *backend.Conn, x *exchange) error {
	guarded, err := x.marked.Begin(b)     // R40: before the write is sent
	if err != nil && s.ctl.kills.take() { // the write must not start over on another connection
		x.unmark()
		s.loseBackend()
		return errQueryKilled
	}
	if err != nil {
		return err
	}
	if guarded && !s.state.NeedsCounts(&x.Statement) { // the update must not come between restored counts and the write
		return nil
	}
	if err := s.ctl.maySend(); err != nil { // R12b
		return err
	}
	x.marked.QueueUpdate(b)
	return x.marked.AwaitUpdate(b)
}

// takeMarker returns a marker of the session's account, and claims new ones if none is free.
func (s *session) takeMarker(ctx context.Context, b *backend.Conn) (*outcome.Marker, error) {
	stock := s.srv.markers.Of(s.group.Name, accountOf(s.user).User)
	marker, err := stock.Take()
	if marker == nil && err == nil {
		var done func()
		if ctx, done, err = s.ctl.beginWait(ctx); err == nil {
			defer done()
			ctx, cancel := context.WithTimeout(ctx, claimWait)
			defer cancel()
			if marker, err = stock.Claim(ctx, s.asideUnderTicket); err != nil {
				if why := context.Cause(ctx); errors.Is(why, errQueryKilled) || errors.Is(why, errClientGone) {
					return nil, errQueryKilled
				}
			}
		}
	}
	switch {
	case err == nil:
		return marker, nil
	case !link.Quiet(b.Net):
		return nil, errServerGone
	case errors.Is(err, outcome.ErrClaimUnanswered):
		// A killed server's sockets close one by one, so b may still look open. A commit sent to it would stay in doubt.
		if err := b.ReadWithin(s.srv.cfg.AnswerTimeout); err != nil {
			return nil, err
		}
		if _, _, err := b.Ping(); err != nil {
			return nil, err
		}
	}
	return nil, &outcome.UnmarkedError{Err: err}
}

// asideUnderTicket runs work on a new connection to the primary of the session's ticket. ctx must come from beginWait, so that the end of
// the ticket closes the connection (R12d).
func (s *session) asideUnderTicket(ctx context.Context, work func(*backend.Conn) error) error {
	return s.srv.aside(ctx, s.ctl.ticket.Primary(), s.user, s.backendWait(), func(b *backend.Conn) error {
		if err := s.ctl.maySend(); err != nil { // R12b
			return err
		}
		return work(b)
	})
}

// hideMarker runs when a command has been sent. It leaves in b the answer that the client would get without markers.
func (s *session) hideMarker(b *backend.Conn, x *exchange) error {
	m := x.marked
	switch {
	case m == nil && x.Info.Reads&sqltext.LeftWarnings != 0 && x.Cmd.Complete:
		return s.commits.ReplaceWarnings(b, outcome.TextOf(&s.state, &x.Statement), x.Stmt != nil)
	case m == nil:
		return nil
	case !m.Wrapped:
		h, err := b.Peek(peekFirst)
		if err == nil && h.Size > 0 && h.Data[0] == packet.HeadERR {
			return outcome.Interruption(backend.ServerError(h.Data))
		}
		return err
	}
	s.ctl.awaiting.Store(!s.client.Pipelined(x.Cmd))
	err := s.readWrapped(b, m)
	s.ctl.awaiting.Store(false)
	if m.Answer.Streamed {
		x.began, x.seq, x.answer = true, m.Answer.Seq, answerRows
	}
	if err == nil {
		err = m.Conclude(&s.state, b, x.Info, s.awaitLease) // R12b
		if err != nil && m.Fenced() && x.Cmd.Complete {
			x.sent = false // the fence has also closed the connection
		}
	}
	if err != nil {
		return err
	}
	if m.Answer.Reported {
		s.state.Recorder(b).RecordSwallowedReport()
	}
	s.commits.Keep(&m.Answer)
	x.CountSaved, x.Check = true, m.Check
	b.PutBack(m.Answer.Packets())
	return nil
}

// readWrapped reads the marker's answer, and then the write's. A KILL QUERY that has come meanwhile may have ended the marker's
// update. It was meant for the write, which may now wait for the same lock, so the proxy repeats it.
func (s *session) readWrapped(b *backend.Conn, m *outcome.Attempt) error {
	if err := m.AwaitUpdate(b); err != nil {
		return err
	}
	m.Killed = s.ctl.kills.take() || m.Killed
	if m.Killed {
		stop := s.repeatKill(b)
		defer stop()
	}
	return m.Answer.Read(b, &s.client.Link)
}
