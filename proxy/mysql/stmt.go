package mysql

import (
	"context"
	"encoding/binary"
	"fmt"

	"github.com/zerokeeper/zero/proxy/mysql/packet"
	"github.com/zerokeeper/zero/proxy/mysql/sqltext"
)

// stmt is a prepared statement. The client uses an id of the proxy's. Each server connection
// assigns its own id at the statement's first use there.
type stmt struct {
	id      uint32
	text    []byte // nil if it was too long to keep
	info    sqltext.Analysis
	scope   scope
	params  int
	epoch   uint64 // of the server connection that knows the statement; 0: none
	server  uint32 // id on that connection
	types   []byte // of the parameters, as the client last sent them
	typesOn uint64 // epoch of the connection that last received the types

	long      []longData
	longBytes int
	longOn    uint64 // epoch of the connection that has all of long
	longLost  bool   // more long data came than is kept
	cursor    bool   // rows are still to be fetched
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
	st := &stmt{info: *s.classify(cmd, cmd.body())}
	if cmd.complete {
		st.text = append([]byte{}, cmd.body()...)
	}
	return s.exchange(ctx, &exchange{cmd: cmd, info: sqltext.InfoSession, prepares: &st.info, read: func(s *session, b *backend, x *exchange) error {
		return s.relayPrepared(b, x, st)
	}})
}

// relayPrepared passes on the answer to a COM_STMT_PREPARE, with the proxy's id in it.
func (s *session) relayPrepared(b *backend, x *exchange, st *stmt) error {
	h, err := b.peek(peekFirst)
	if err != nil {
		return err
	}
	x.began = true
	if h.size > 0 && h.data[0] == packet.HeadERR {
		return s.relayERR(b, x)
	}
	var columns int
	if st.params, columns, err = st.prepared(b, h); err != nil {
		return err
	}
	st.id, st.scope = s.newStmtID(), s.state.scope()
	binary.LittleEndian.PutUint32(h.data[1:5], st.id)
	if err := s.step(b, x, h); err != nil {
		return err
	}
	if err := s.relayPackets(b, x, definitions(b, st.params)+definitions(b, columns)); err != nil {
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

// prepared records the statement's id on b, and returns the counts from the server's answer.
func (st *stmt) prepared(b *backend, h head) (params, columns int, err error) {
	if len(h.data) < 9 || h.data[0] != packet.HeadOK {
		return 0, 0, fmt.Errorf("%w: answer to prepare of %d bytes", packet.ErrMalformed, h.size)
	}
	st.epoch, st.server = b.epoch, binary.LittleEndian.Uint32(h.data[1:5])
	return int(binary.LittleEndian.Uint16(h.data[7:9])), int(binary.LittleEndian.Uint16(h.data[5:7])), nil
}

// definitions is how many packets describe n parameters or columns.
func definitions(b *backend, n int) int {
	if n > 0 && b.caps&packet.CapDeprecateEOF == 0 {
		return n + 1 // an EOF ends them
	}
	return n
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
	x := &exchange{cmd: cmd, stmt: st, info: sqltext.InfoSession}
	switch cmd.code() {
	case packet.ComStmtFetch:
		x.read = relayFetched
	case packet.ComStmtReset:
		x.read = relayOne
		st.dropLong(s)
		if s.backend == nil || st.epoch != s.backend.epoch { // unknown to the server: nothing to reset there
			st.cursor = false
			s.finishCommand(cmd)
			return s.sendOK(cmd.seq)
		}
	default:
		x.info, x.read = &st.info, relayResults
	}
	err := s.exchange(ctx, x)
	if cmd.code() == packet.ComStmtFetch {
		st.cursor = st.cursor && x.err == nil && x.last.Status&packet.StatusLastRowSent == 0
	} else {
		st.cursor = x.err == nil && x.last.Status&packet.StatusCursorExists != 0
		if executes(cmd) && !x.sent && st.longOn != 0 {
			s.closeOnServer(st) // the server still has long data that the client considers consumed
		}
		st.dropLong(s)
	}
	return err
}

// closeOnServer makes the server forget a statement, which is prepared again when it is used.
func (s *session) closeOnServer(st *stmt) {
	if b := s.backend; b != nil && st.epoch == b.epoch {
		// A dead connection is noticed by the next command that needs it.
		_ = b.closeStatement(st.server)
	}
	st.epoch = 0
}

// dropLong forgets the long data: the server does so after each execution and reset.
func (st *stmt) dropLong(s *session) {
	s.longBytes -= st.longBytes
	st.long, st.longBytes, st.longLost, st.longOn = nil, 0, false, 0
}

// prepareExecution prepares the statement on b if necessary, and writes the server's id into the
// command.
func (s *session) prepareExecution(b *backend, x *exchange) error {
	st := x.stmt
	x.body = nil // of a try on another connection
	if st.epoch != b.epoch {
		if err := s.prepareInScope(b, st); err != nil {
			return err
		}
	}
	binary.LittleEndian.PutUint32(x.cmd.data[1:5], st.server)
	if !executes(x.cmd) {
		return nil
	}
	if err := s.resendLong(b, st); err != nil {
		return err
	}
	layout, ok := packet.ParseExecute(x.cmd.data, st.params, s.caps)
	switch {
	case !ok: // no parameters, or malformed: the server reports the error
	case layout.Bound:
		st.types = append(st.types[:0], layout.Types...)
		st.typesOn = b.epoch
	case st.typesOn != b.epoch && st.types != nil && layout.Count == st.params:
		if !x.cmd.complete {
			// Inserting the types shifts all packet boundaries, so the whole command is needed.
			if err := s.readWhole(x); err != nil {
				return err
			}
		}
		x.body = packet.AppendPackets(nil, packet.InsertTypes(x.cmd.data, layout, st.types))
		st.typesOn = b.epoch
	}
	return nil
}

// readWhole reads a command that is longer than the buffer into memory.
func (s *session) readWhole(x *exchange) error {
	if err := s.client.readWithin(s.srv.cfg.ReadTimeout); err != nil {
		return &passError{err}
	}
	whole, seq, err := s.client.readPayload(s.srv.cfg.MaxPacketBytes)
	if err != nil {
		return &passError{err}
	}
	x.cmd.data, x.cmd.raw, x.cmd.complete = whole, nil, true
	x.seq, x.cmd.seq = seq, seq
	return nil
}

// prepareAgain prepares a statement on a new connection. It returns a *MySQLError if the server
// refuses.
func (s *session) prepareAgain(b *backend, st *stmt) error {
	if err := b.write(packet.AppendPackets(nil, append([]byte{packet.ComStmtPrepare}, st.text...))); err != nil {
		return fmt.Errorf("prepare again: %w", err)
	}
	h, err := b.peek(peekFirst)
	if err != nil {
		return fmt.Errorf("prepare again: %w", err)
	}
	if h.size > 0 && h.data[0] == packet.HeadERR {
		e, err := packet.ParseERR(h.data)
		if err != nil {
			return err
		}
		if _, err := b.skipPacket(h); err != nil {
			return err
		}
		b.settle()
		return e
	}
	params, columns, err := st.prepared(b, h)
	if err != nil {
		return err
	}
	for n := 1 + definitions(b, params) + definitions(b, columns); n > 0; n-- {
		if h, err = b.peek(0); err != nil {
			return fmt.Errorf("prepare again: %w", err)
		}
		if _, err := b.skipPacket(h); err != nil {
			return fmt.Errorf("prepare again: %w", err)
		}
	}
	if st.params != params {
		s.closeOnServer(st)
		return packet.Errorf(packet.CodeUnknownError, packet.StateGeneral, "prepared on another server the statement has %d parameters, and had %d", params, st.params)
	}
	s.srv.stats.reprepared.Add(1)
	return nil
}
