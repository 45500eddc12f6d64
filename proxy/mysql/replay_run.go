package mysql

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/zerokeeper/zero/proxy/mysql/internal/backend"
	"github.com/zerokeeper/zero/proxy/mysql/internal/frontend"
	"github.com/zerokeeper/zero/proxy/mysql/internal/link"
	"github.com/zerokeeper/zero/proxy/mysql/internal/replay"
	"github.com/zerokeeper/zero/proxy/mysql/internal/state"
	"github.com/zerokeeper/zero/proxy/mysql/packet"
	"github.com/zerokeeper/zero/proxy/mysql/sqltext"
	"github.com/zerokeeper/zero/transport/lease"
)

// This file has what a replay.Run asks of its session. replay.Host describes each call.

const codeDeadlock = replay.CodeDeadlock

// infoTransaction asks the gate for the ticket of a whole transaction.
var infoTransaction = &sqltext.Analysis{Class: sqltext.ClassBegin, Count: 1, CountedOn: true}

// connectForReplay takes a ticket, and returns a new connection to the primary.
func (s *session) connectForReplay(ctx context.Context) (*backend.Conn, error) {
	s.dropNext()
	b, err := s.admit(ctx, newExchange(&frontend.Command{}, infoTransaction, answerResults))
	switch {
	case err != nil && ctx.Err() != nil:
		return nil, refusalOf(context.Cause(ctx))
	case err != nil:
		return nil, refusalOf(err)
	case link.Gone(s.client.Net):
		return nil, replay.ErrEnded
	}
	return b, nil
}

// signsOfLoss says who has ended the connection. err may be nil.
func (s *session) signsOfLoss(err error) replay.Signs {
	ctl, invalid := &s.ctl, s.ctl.maySend() != nil
	ctl.mu.Lock()
	defer ctl.mu.Unlock()
	swept := errors.Is(ctl.abortedBy, errServerGone)
	sessionEnds := ctl.stop != stopNone || ctl.killing
	clientGone := ctl.backend != nil && ctl.backend.HalfClosed
	var paused lease.Instant
	if ctl.ticket != nil {
		paused = ctl.ticket.PausedAt()
	}
	return replay.Signs{
		Paused:    paused,
		Answered:  s.recovery.AnsweredAt(),
		ByGate:    invalid || ctl.abortedBy != nil && !swept,
		Closed:    swept || errors.Is(err, errServerGone) || errors.Is(err, errKilledUnderway),
		Requested: sessionEnds || clientGone || errors.Is(err, errCommitHit) || errors.Is(err, errQueryKilled),
	}
}

// pauseReplay waits for d, or until the gate changes.
func (s *session) pauseReplay(ctx context.Context, d time.Duration) *replay.Refusal {
	if err := s.ctl.pause(ctx, s.group.Gate, d); err != nil {
		return refusalOf(err)
	}
	return nil
}

// waitInReplay runs work until the ticket ends or the session is killed.
func (s *session) waitInReplay(ctx context.Context, work func(context.Context) error) error {
	ctx, done, err := s.ctl.beginWait(ctx)
	if err != nil {
		return refusalOf(err)
	}
	if err = s.ctl.maySend(); err == nil {
		err = work(ctx)
	}
	done()
	if errors.Is(context.Cause(ctx), errQueryKilled) {
		return replay.ErrEnded
	}
	return err
}

// killLostThread ends the thread of a lost connection on the server of c.
func (s *session) killLostThread(ctx context.Context, c *backend.Conn, thread uint32) error {
	srv := s.srv
	e := srv.killThread(ctx, srv.loginParams(srv.account(s.user)), serverThread{c.Primary.Address, thread, c.MariaDB, &killWatch{}}, false)
	if e == nil || e.Code == packet.CodeNoSuchThread {
		return nil
	}
	return e
}

// replayStep runs one command of the journal. Its answer goes only to tap.
func (s *session) replayStep(b *backend.Conn, step *replay.Step, tap *replay.Tap, forced replay.Forced) (*state.Statement, error) {
	statement := step.Statement(forced)
	x := &exchange{Statement: statement, losses: step.Losses, tap: tap, diverted: true, wantsCursor: statement.Cmd.AsksForCursor()}
	switch x.Cmd.Code() {
	case packet.ComStmtFetch, packet.ComFieldList:
		x.answer = answerRows
	case packet.ComStmtReset, packet.ComInitDB:
		x.answer = answerOne
	}
	s.ctl.ticket.Work()
	if err := s.inspector().ReadBackBefore(&x.Statement); err != nil {
		return nil, err
	}
	missing, err := s.readyFor(b, x)
	if missing != "" {
		return nil, replay.Refuse(replay.Session, missing)
	}
	if err == nil && forced.InsertID > 0 {
		err = s.state.Restorer(b).ForceInsertID(forced.InsertID)
	}
	if err == nil {
		err = s.perform(b, x)
		step.Losses = x.losses
	}
	if err == nil {
		if err = s.afterAnswer(b, x); err == nil && s.ctl.backend != b {
			err = errServerGone
		}
	}
	if e, refused := errors.AsType[*packet.Error](err); refused && !worthWaiting(e) {
		err = refusalOf(err)
	}
	return &x.Statement, err
}

// refusalOf explains the failure of a wait or a login. It leaves out a server's message, which may quote a value.
func refusalOf(err error) *replay.Refusal {
	if e, refused := errors.AsType[*packet.Error](err); refused {
		return replay.Refuse(replay.Session, fmt.Sprintf("the primary refuses the session, its settings or a prepared statement with error %d", e.Code))
	}
	if errors.Is(err, errStopped) || errors.Is(err, errQueryKilled) || errors.Is(err, errClientGone) {
		return replay.ErrEnded
	}
	return replay.Refuse(replay.Unavailable, err.Error())
}
