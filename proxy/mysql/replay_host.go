package mysql

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/zerokeeper/zero/proxy/gate"
	"github.com/zerokeeper/zero/proxy/mysql/internal/backend"
	"github.com/zerokeeper/zero/proxy/mysql/internal/frontend"
	"github.com/zerokeeper/zero/proxy/mysql/internal/link"
	"github.com/zerokeeper/zero/proxy/mysql/internal/replay"
	"github.com/zerokeeper/zero/proxy/mysql/packet"
	"github.com/zerokeeper/zero/proxy/mysql/sqltext"
)

const codeDeadlock = replay.CodeDeadlock

// replayHost is a session as a replay.Host.
type replayHost struct{ s *session }

// infoTransaction asks the gate for the ticket of a whole transaction.
var infoTransaction = &sqltext.Analysis{Class: sqltext.ClassBegin, Count: 1, CountedOn: true}

func (h replayHost) Connect(ctx context.Context) (*backend.Conn, error) {
	h.s.dropNext()
	b, err := h.s.admit(ctx, newExchange(&frontend.Command{}, infoTransaction, answerResults))
	switch {
	case err != nil && ctx.Err() != nil:
		return nil, refusalOf(context.Cause(ctx))
	case err != nil:
		return nil, refusalOf(err)
	case link.Gone(h.s.client.Net):
		return nil, replay.ErrEnded
	}
	return b, nil
}

func (h replayHost) Valid() error { return h.s.ctl.maySend() }

func (h replayHost) Signs(err error) replay.Signs {
	ctl, invalid := &h.s.ctl, h.Valid() != nil
	ctl.mu.Lock()
	defer ctl.mu.Unlock()
	swept := errors.Is(ctl.abortedBy, errServerGone)
	return replay.Signs{
		Answered: h.s.answeredAt,
		ByGate:   invalid || ctl.abortedBy != nil && !swept,
		Closed:   swept || errors.Is(err, errServerGone) || errors.Is(err, errKilledUnderway),
		Requested: ctl.stop != stopNone || ctl.killing || ctl.backend != nil && ctl.backend.HalfClosed ||
			errors.Is(err, errCommitHit) || errors.Is(err, errQueryKilled),
	}
}

func (h replayHost) Disconnect() {
	h.s.loseBackend()
	h.s.ctl.releaseTicket()
}

func (h replayHost) Pause(ctx context.Context, d time.Duration) *replay.Refusal {
	if err := h.s.ctl.pause(ctx, h.s.group.Gate, d); err != nil {
		return refusalOf(err)
	}
	return nil
}

func (h replayHost) Wait(ctx context.Context, work func(context.Context) error) error {
	ctx, done, err := h.s.ctl.beginWait(ctx)
	if err != nil {
		return refusalOf(err)
	}
	if err = h.Valid(); err == nil {
		err = work(ctx)
	}
	done()
	if errors.Is(context.Cause(ctx), errQueryKilled) {
		return replay.ErrEnded
	}
	return err
}

func (h replayHost) Aside(ctx context.Context, server gate.Primary, work func(*backend.Conn) error) error {
	return h.s.srv.aside(ctx, server, h.s.user, h.s.backendWait(), work)
}

func (h replayHost) Kill(ctx context.Context, c *backend.Conn, thread uint32) error {
	srv := h.s.srv
	e := srv.killThread(ctx, srv.loginParams(srv.account(h.s.user)), serverThread{c.Primary.Address, thread, c.MariaDB, &killWatch{}}, false)
	if e == nil || e.Code == packet.CodeNoSuchThread {
		return nil
	}
	return e
}

func (h replayHost) Send(b *backend.Conn, step *replay.Step, tap *replay.Tap, insertID uint64) (*packet.Error, error) {
	statement := step.Statement()
	s, x := h.s, &exchange{Statement: statement, losses: step.Losses, tap: tap, diverted: true, wantsCursor: statement.Cmd.AsksForCursor()}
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
	missing, err := readyFor(s, b, x)
	if missing != "" {
		return nil, replay.Refuse(replay.Session, missing)
	}
	if err == nil && insertID > 0 {
		err = s.state.Restorer(b).ForceInsertID(insertID)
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
	return x.Err, err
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
