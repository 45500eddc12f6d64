package mysql

import (
	"context"
	"encoding/binary"
	"fmt"

	"github.com/zerokeeper/zero/proxy/mysql/internal/backend"
	"github.com/zerokeeper/zero/proxy/mysql/internal/digest"
	"github.com/zerokeeper/zero/proxy/mysql/internal/link"
	"github.com/zerokeeper/zero/proxy/mysql/packet"
	"github.com/zerokeeper/zero/proxy/mysql/sqltext"
)

// stmt is a prepared statement. The client uses an id of the proxy's. Each server connection
// assigns its own id at the statement's first use there.
type stmt struct {
	id      uint32
	text    []byte // nil if it was too long to keep
	info    sqltext.Analysis
	shape   *digest.Statement // nil without digests
	scope   scope
	params  int
	types   []byte        // of the parameters, as the client last sent them
	typesOn *backend.Stmt // the preparation that last received the types

	long      []longData
	longBytes int
	longOn    *backend.Stmt // the preparation that has all of long
	longLost  bool          // more long data came than is kept
	cursor    bool          // rows are still to be fetched
}

// unmovable returns the reason why the statement prevents a move, or "".
func (st *stmt) unmovable() string {
	switch {
	case st.cursor:
		return "it has an open cursor"
	case st.text == nil:
		return "it has a prepared statement that is too long to be kept"
	case st.longLost:
		return "it has sent more long data than is kept"
	}
	return ""
}

// stmtPrepare serves COM_STMT_PREPARE.
func (s *session) stmtPrepare(ctx context.Context, cmd *command) error {
	s.latest = 0
	if len(s.stmts) >= s.srv.cfg.MaxStatements {
		return s.reject(cmd, packet.Errorf(packet.CodeTooManyStmts, "42000",
			"Can't create more than %d prepared statements in one session", s.srv.cfg.MaxStatements))
	}
	st := &stmt{info: *s.classify(cmd, cmd.body()), shape: s.shapeOf(cmd, cmd.body())}
	if cmd.complete {
		st.text = append([]byte{}, cmd.body()...)
	}
	return s.exchange(ctx, &exchange{cmd: cmd, info: sqltext.InfoSession, prepares: &st.info, read: func(s *session, b *backend.Conn, x *exchange) error {
		return s.relayPrepared(b, x, st)
	}})
}

// relayPrepared passes on the answer to a COM_STMT_PREPARE, with the proxy's id in it.
func (s *session) relayPrepared(b *backend.Conn, x *exchange, st *stmt) error {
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
	st.id, st.params, st.scope = s.newStmtID(), on.Params, s.state.scope()
	b.Keep(st.id, on)
	binary.LittleEndian.PutUint32(h.Data[1:5], st.id)
	if err := s.step(b, x, h); err != nil {
		return err
	}
	if err := s.relayPackets(b, x, b.Definitions(st.params)+b.Definitions(on.Columns)); err != nil {
		return err
	}
	if s.stmts == nil {
		s.stmts = make(map[uint32]*stmt)
	}
	s.stmts[st.id] = st
	s.latest = st.id
	return nil
}

// newStmtID returns an id that no prepared statement of the session has.
func (s *session) newStmtID() uint32 {
	for {
		s.lastStmt++
		if id := s.lastStmt; id != 0 && id != lastPrepared && s.stmts[id] == nil {
			return id
		}
	}
}

// lastPrepared is the id by which MariaDB's clients name their latest prepared statement. These
// clients send the execution before the preparation is answered.
const lastPrepared = 1<<32 - 1

// statementOf finds the statement that a COM_STMT_ command names, nil if there is none, and returns the client's id.
func (s *session) statementOf(cmd *command) (st *stmt, id uint32) {
	if len(cmd.data) < 5 {
		return nil, 0
	}
	id = binary.LittleEndian.Uint32(cmd.data[1:5])
	if id == lastPrepared {
		return s.stmts[s.latest], id
	}
	return s.stmts[id], id
}

// unbound reports whether an execution lacks its parameter types. MariaDB refuses that only under
// the id lastPrepared. The server sees the real id, so without this check a value could become
// NULL.
func (st *stmt) unbound(cmd *command, caps uint32) bool {
	l, ok := packet.ParseExecute(cmd.data, st.params, caps)
	return st.params > 0 && (!ok || !l.Bound)
}

func executes(cmd *command) bool {
	return cmd.code() == packet.ComStmtExecute || cmd.code() == packet.ComStmtBulkExecute
}

// stmtCommand serves COM_STMT_EXECUTE, COM_STMT_BULK_EXECUTE, COM_STMT_FETCH and COM_STMT_RESET.
func (s *session) stmtCommand(ctx context.Context, cmd *command) error {
	st, id := s.statementOf(cmd)
	switch {
	case st == nil:
		return s.reject(cmd, errUnknownStmt(id, cmd.code()))
	case id == lastPrepared && executes(cmd) && st.unbound(cmd, s.caps):
		return s.reject(cmd, packet.Errorf(packet.CodeMalformed, packet.StateGeneral, "Malformed communication packet"))
	}
	s.statement = exchange{cmd: cmd, stmt: st, info: sqltext.InfoSession, wantsCursor: asksForCursor(cmd)}
	x := &s.statement
	var shape *digest.Statement
	switch cmd.code() {
	case packet.ComStmtFetch:
		x.read = relayFetched
	case packet.ComStmtReset:
		x.read = relayOne
		st.dropLong(s)
		if s.backend.Stmt(st.id) == nil { // unknown to the server: nothing to reset there
			st.cursor = false
			s.finishCommand(cmd)
			return s.sendOK(cmd.seq)
		}
	default:
		x.info, x.read, shape = &st.info, relayResults, st.shape
	}
	fetches := cmd.code() == packet.ComStmtFetch // a long command overwrites its own first bytes
	err := s.timed(ctx, x, shape)
	if fetches {
		st.cursor = st.cursor && x.err == nil && x.last.Status&packet.StatusLastRowSent == 0
	} else {
		st.cursor = x.cursor
		if executes(cmd) && !x.sent && st.longOn != nil {
			s.closeOnServer(st) // the server still has long data that the client considers consumed
		}
		st.dropLong(s)
	}
	return err
}

// closeOnServer makes the server forget a statement, which is prepared again when it is used.
func (s *session) closeOnServer(st *stmt) {
	s.backend.Forget(st.id)
}

// dropLong forgets the long data: the server does so after each execution and reset.
func (st *stmt) dropLong(s *session) {
	s.longBytes -= st.longBytes
	st.long, st.longBytes, st.longLost, st.longOn = nil, 0, false, nil
}

// prepareExecution prepares the statement on b if necessary, and writes the server's id into the
// command.
func (s *session) prepareExecution(b *backend.Conn, x *exchange) error {
	st := x.stmt
	x.body = nil // of a try on another connection
	on := b.Stmt(st.id)
	if on == nil {
		if err := s.prepareInScope(b, st.scope, func() error { return s.prepareAgain(b, st) }); err != nil {
			return err
		}
		on = b.Stmt(st.id)
	}
	binary.LittleEndian.PutUint32(x.cmd.data[1:5], on.ID)
	if !executes(x.cmd) {
		return nil
	}
	if err := s.resendLong(b, st, on); err != nil {
		return err
	}
	layout, ok := packet.ParseExecute(x.cmd.data, st.params, s.caps)
	switch {
	case !ok: // no parameters, or malformed: the server reports the error
	case layout.Bound:
		st.types = append(st.types[:0], layout.Types...)
		st.typesOn = on
	case st.typesOn != on && st.types != nil && layout.Count == st.params:
		if !x.cmd.complete {
			// Inserting the types shifts all packet boundaries, so the whole command is needed.
			if err := s.readWhole(x); err != nil {
				return err
			}
		}
		x.body = packet.AppendPackets(nil, packet.InsertTypes(x.cmd.data, layout, st.types))
		st.typesOn = on
	}
	return nil
}

// readWhole reads a command that is longer than the buffer into memory.
func (s *session) readWhole(x *exchange) error {
	if err := s.client.ReadWithin(s.srv.cfg.ReadTimeout); err != nil {
		return &link.PassError{Err: err}
	}
	whole, seq, err := s.client.ReadPayload(s.srv.cfg.MaxPacketBytes)
	if err != nil {
		return &link.PassError{Err: err}
	}
	x.cmd.data, x.cmd.raw, x.cmd.complete = whole, nil, true
	x.seq, x.cmd.seq = seq, seq
	return nil
}

// prepareAgain prepares a statement on a new connection. It returns a *MySQLError if the server
// refuses.
func (s *session) prepareAgain(b *backend.Conn, st *stmt) error {
	if err := b.Write(packet.AppendPackets(nil, append([]byte{packet.ComStmtPrepare}, st.text...))); err != nil {
		return fmt.Errorf("prepare again: %w", err)
	}
	h, err := b.Peek(peekFirst)
	if err != nil {
		return fmt.Errorf("prepare again: %w", err)
	}
	if h.Size > 0 && h.Data[0] == packet.HeadERR {
		e, err := packet.ParseERR(h.Data)
		if err != nil {
			return err
		}
		if _, err := b.SkipPacket(h); err != nil {
			return err
		}
		b.Settle()
		return e
	}
	on, err := backend.ParsePrepared(h.Data)
	if err != nil {
		return err
	}
	for n := 1 + b.Definitions(on.Params) + b.Definitions(on.Columns); n > 0; n-- {
		if h, err = b.Peek(0); err != nil {
			return fmt.Errorf("prepare again: %w", err)
		}
		if _, err := b.SkipPacket(h); err != nil {
			return fmt.Errorf("prepare again: %w", err)
		}
	}
	b.Keep(st.id, on)
	if st.params != on.Params {
		b.Forget(st.id)
		return packet.Errorf(packet.CodeUnknownError, packet.StateGeneral, "prepared on another server the statement has %d parameters, and had %d", on.Params, st.params)
	}
	s.srv.stats.reprepared.Add(1)
	return nil
}
