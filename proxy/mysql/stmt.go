package mysql

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/zerokeeper/zero/proxy/mysql/internal/backend"
	"github.com/zerokeeper/zero/proxy/mysql/internal/digest"
	"github.com/zerokeeper/zero/proxy/mysql/internal/frontend"
	"github.com/zerokeeper/zero/proxy/mysql/internal/link"
	"github.com/zerokeeper/zero/proxy/mysql/internal/prepared"
	"github.com/zerokeeper/zero/proxy/mysql/internal/state"
	"github.com/zerokeeper/zero/proxy/mysql/packet"
	"github.com/zerokeeper/zero/proxy/mysql/sqltext"
)

// stmtPrepare serves COM_STMT_PREPARE.
func (s *session) stmtPrepare(ctx context.Context, cmd *frontend.Command) error {
	s.state.Prepared.BeginPrepare()
	if s.state.Prepared.Len() >= s.srv.cfg.MaxStatements {
		return s.reject(cmd, packet.Errorf(packet.CodeTooManyStmts, "42000",
			"Can't create more than %d prepared statements in one session", s.srv.cfg.MaxStatements))
	}
	st := &prepared.Stmt{Info: *s.classify(cmd, cmd.Body()), Shape: s.shapeOf(cmd, cmd.Body())}
	if cmd.Complete {
		st.Text = append([]byte{}, cmd.Body()...)
	}
	x := newExchange(cmd, sqltext.InfoSession, answerPrepared)
	x.Prepares, x.preparing = &st.Info, st
	return s.exchange(ctx, x)
}

// relayPrepared passes on the answer to a COM_STMT_PREPARE, with the proxy's id in it.
func (s *session) relayPrepared(b *backend.Conn, x *exchange, st *prepared.Stmt) error {
	h, err := b.Peek(peekFirst)
	if err != nil {
		return err
	}
	x.began = true
	if h.Size > 0 && h.Data[0] == packet.HeadERR {
		return s.relayERR(b, x)
	}
	on, err := backend.ParsePrepared(h.Data)
	if err != nil {
		return err
	}
	if st.ID == 0 { // the client may have the id from an earlier try
		st.ID = s.state.Prepared.NewID()
	}
	st.Params, st.Scope = on.Params, s.state.Scope()
	b.Keep(st.ID, on)
	if len(h.Data) >= 12 {
		x.OtherWarnings = binary.LittleEndian.Uint16(h.Data[10:])
	}
	binary.LittleEndian.PutUint32(h.Data[1:5], st.ID)
	if err := x.passPacket(b, h); err != nil {
		return err
	}
	if err := x.passPackets(b, b.Definitions(st.Params)+b.Definitions(on.Columns)); err != nil {
		return err
	}
	s.state.Prepared.Add(st)
	return nil
}

// stmtCommand serves COM_STMT_EXECUTE, COM_STMT_BULK_EXECUTE, COM_STMT_FETCH and COM_STMT_RESET.
func (s *session) stmtCommand(ctx context.Context, cmd *frontend.Command) error {
	st, e := s.state.Prepared.Find(cmd)
	if e != nil {
		return s.reject(cmd, e)
	}
	s.statement = *newExchange(cmd, sqltext.InfoSession, answerResults)
	x := &s.statement
	x.Stmt, x.wantsCursor = st, cmd.AsksForCursor()
	var shape *digest.Statement
	switch cmd.Code() {
	case packet.ComStmtFetch:
		x.answer = answerRows
	case packet.ComStmtReset:
		x.answer = answerOne
		s.state.Prepared.DropLongData(st)
		if s.ctl.backend.Stmt(st.ID) == nil { // unknown to the server: nothing to reset there
			st.Cursor = false
			return s.sendOK(cmd)
		}
	default:
		x.Info, shape = &st.Info, st.Shape
	}
	fetches, executes := cmd.Code() == packet.ComStmtFetch, cmd.Executes() // a long command overwrites its own first bytes
	err := s.timed(ctx, x, shape)
	if fetches {
		st.Cursor = st.Cursor && x.Err == nil && x.Last.Status&packet.StatusLastRowSent == 0
	} else {
		st.Cursor = x.Cursor
		if executes && !x.sent && st.LongDataSent() {
			s.ctl.backend.Forget(st.ID) // the server still has long data that the client considers consumed
		}
		s.state.Prepared.DropLongData(st)
	}
	return err
}

// prepareExecution prepares the statement on b if necessary, and writes the server's id into the
// command.
func (s *session) prepareExecution(b *backend.Conn, x *exchange) error {
	st := x.Stmt
	x.body = nil // of a try on another connection
	if b.Stmt(st.ID) == nil {
		if err := s.state.Restorer(b).PrepareInScope(st.Scope, func() error { return st.PrepareOn(b) }); err != nil {
			return err
		}
		s.srv.stats.reprepared.Add(1)
		if err := s.state.Inspector(b, s.group.Gate).RestoreParameterTypes(&x.Statement); err != nil {
			return err
		}
	}
	body, err := st.Bind(b, &s.client, x.Cmd, s.srv.cfg.MaxLongDataBytes)
	x.body, x.seq = body, x.Cmd.Seq // Bind may have read further packets of the command
	return err
}

// stmtLongData serves COM_STMT_SEND_LONG_DATA, which has no answer. If the server's connection fails outside a transaction,
// the execution sends the data again.
func (s *session) stmtLongData(cmd *frontend.Command) error {
	forward, err := s.state.Prepared.AddLongData(s.ctl.backend, &s.client, cmd, s.srv.cfg.MaxLongDataBytes)
	if err != nil || !forward {
		return err
	}
	err = s.sendCommand(s.ctl.backend, &exchange{Statement: state.Statement{Cmd: cmd, Info: sqltext.InfoSession}})
	if err == nil {
		return nil
	}
	var pass *link.PassError
	if errors.As(err, &pass) {
		return fmt.Errorf("client: %w", pass.Err)
	}
	inTx, whole := s.state.InTransaction(), cmd.Complete
	if lost := s.afterLoss(inTx, err); lost != nil || !whole {
		return fmt.Errorf("%w: %w", errSessionOver, err)
	}
	return nil
}
