package mysql

import (
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/zerokeeper/zero/proxy/mysql/internal/backend"
	"github.com/zerokeeper/zero/proxy/mysql/internal/link"
	"github.com/zerokeeper/zero/proxy/mysql/packet"
	"github.com/zerokeeper/zero/proxy/mysql/sqltext"
)

// longData is one COM_STMT_SEND_LONG_DATA.
type longData struct {
	param [2]byte
	data  []byte
}

// stmtClose serves COM_STMT_CLOSE, which has no answer.
func (s *session) stmtClose(cmd *command) error {
	if st, _ := s.statementOf(cmd); st != nil {
		s.closeOnServer(st)
		st.dropLong(s)
		delete(s.stmts, st.id)
	}
	return s.skipCommand(cmd)
}

// stmtLongData serves COM_STMT_SEND_LONG_DATA, which has no answer. It relays the data and keeps a
// copy for a move.
func (s *session) stmtLongData(cmd *command) error {
	st, _ := s.statementOf(cmd)
	if st == nil || len(cmd.data) < 7 {
		return s.skipCommand(cmd)
	}
	b, on := s.backend, s.backend.Stmt(st.id)
	// The server gets this piece only if it has all earlier pieces.
	forward := on != nil && (st.longOn == on || len(st.long) == 0 && !st.longLost)
	if forward {
		st.longOn = on
	} else {
		st.longOn = nil
	}
	x := &exchange{cmd: cmd, info: sqltext.InfoSession}
	if size := cmd.size - 7; st.longLost || cmd.size == packet.MaxPayload || s.longBytes+size > s.srv.cfg.MaxLongDataBytes {
		st.longLost = true
		if !forward {
			return s.skipCommand(cmd)
		}
	} else if err := s.keepLong(st, x); err != nil {
		return err
	}
	if !forward {
		return s.skipCommand(cmd)
	}
	binary.LittleEndian.PutUint32(cmd.data[1:5], on.ID)
	return s.forwardLong(b, x)
}

// keepLong copies the data. It reads the whole command, even beyond the buffer's size.
func (s *session) keepLong(st *stmt, x *exchange) error {
	if !x.cmd.complete {
		if err := s.readWhole(x); err != nil {
			return fmt.Errorf("read long data: %w", err)
		}
	}
	payload := x.cmd.data
	d := longData{param: [2]byte{payload[5], payload[6]}, data: append([]byte{}, payload[7:]...)}
	st.long = append(st.long, d)
	st.longBytes += len(d.data)
	s.longBytes += len(d.data)
	return nil
}

// forwardLong relays the data. After a failure outside a transaction, the execution sends the data
// again.
func (s *session) forwardLong(b *backend.Conn, x *exchange) error {
	err := s.sendCommand(b, x)
	if err == nil {
		s.finishCommand(x.cmd)
		return nil
	}
	var pass *link.PassError
	if errors.As(err, &pass) {
		return fmt.Errorf("client: %w", pass.Err)
	}
	inTx, whole := s.inTransaction(), x.cmd.complete
	if lost := s.lost(inTx, err); lost != nil || !whole {
		return fmt.Errorf("%w: %w", errSessionOver, err)
	}
	s.finishCommand(x.cmd)
	return nil
}

// resendLong sends a statement's long data to a connection that does not have it.
func (s *session) resendLong(b *backend.Conn, st *stmt, on *backend.Stmt) error {
	if st.longOn == on || len(st.long) == 0 && !st.longLost {
		return nil
	}
	if st.longLost {
		return packet.Errorf(packet.CodePacketTooLarge, packet.StateConnectionFailure,
			"more than %d bytes of long data were sent while the statement had no server to keep them", s.srv.cfg.MaxLongDataBytes)
	}
	for _, d := range st.long {
		payload := binary.LittleEndian.AppendUint32([]byte{packet.ComStmtSendLongData}, on.ID)
		payload = append(payload, d.param[0], d.param[1])
		if err := b.Write(packet.AppendPackets(nil, append(payload, d.data...))); err != nil {
			return fmt.Errorf("send long data again: %w", err)
		}
	}
	st.longOn = on
	return nil
}
