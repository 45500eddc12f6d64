package prepared

import (
	"encoding/binary"
	"fmt"

	"github.com/zerokeeper/zero/proxy/mysql/internal/backend"
	"github.com/zerokeeper/zero/proxy/mysql/internal/frontend"
	"github.com/zerokeeper/zero/proxy/mysql/packet"
)

// longData is one COM_STMT_SEND_LONG_DATA.
type longData struct {
	param [2]byte
	data  []byte
}

// AddLongData copies the data of a COM_STMT_SEND_LONG_DATA for a later move, up to limit bytes for the whole set. It reports
// whether the caller must forward cmd to b, which may be nil. In that case cmd has the server's statement id.
func (s *Set) AddLongData(b *backend.Conn, client *frontend.Conn, cmd *frontend.Command, limit int) (forward bool, _ error) {
	st, _ := s.statementOf(cmd)
	if st == nil || len(cmd.Data) < 7 {
		return false, nil
	}
	on := b.Stmt(st.ID)
	// The server gets this piece only if it has all earlier pieces.
	forward = on != nil && (st.longOn == on || len(st.long) == 0 && !st.longLost)
	if forward {
		st.longOn = on
	} else {
		st.longOn = nil
	}
	if size := cmd.Size - 7; st.longLost || cmd.Size == packet.MaxPayload || s.longBytes+size > limit {
		st.longLost = true
	} else if err := s.keepLong(st, client, cmd); err != nil {
		return false, err
	}
	if !forward {
		return false, nil
	}
	binary.LittleEndian.PutUint32(cmd.Data[1:5], on.ID)
	return true, nil
}

// keepLong copies the data. It reads the whole command, even beyond the buffer's size.
func (s *Set) keepLong(st *Stmt, client *frontend.Conn, cmd *frontend.Command) error {
	if !cmd.Complete {
		if err := client.ReadWhole(cmd); err != nil {
			return fmt.Errorf("read long data: %w", err)
		}
	}
	payload := cmd.Data
	d := longData{param: [2]byte{payload[5], payload[6]}, data: append([]byte{}, payload[7:]...)}
	st.long = append(st.long, d)
	st.longBytes += len(d.data)
	s.longBytes += len(d.data)
	return nil
}

// DropLongData forgets a statement's long data, as a server does after each execution and reset.
func (s *Set) DropLongData(st *Stmt) {
	s.longBytes -= st.longBytes
	st.long, st.longBytes, st.longLost, st.longOn = nil, 0, false, nil
}

// resendLong sends a statement's long data to a connection that does not have it.
func (st *Stmt) resendLong(b *backend.Conn, on *backend.Stmt, limit int) error {
	if st.longOn == on || len(st.long) == 0 && !st.longLost {
		return nil
	}
	if st.longLost {
		return packet.Errorf(packet.CodePacketTooLarge, packet.StateConnectionFailure,
			"more than %d bytes of long data were sent while the statement had no server to keep them", limit)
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

// HasLongData reports whether the client has sent long data for the next execution.
func (st *Stmt) HasLongData() bool { return len(st.long) > 0 || st.longLost }

// LongDataLost reports whether the long data was too much to copy, so that the execution cannot be repeated.
func (st *Stmt) LongDataLost() bool { return st.longLost }

// LongDataSent reports whether a server has the statement's long data.
func (st *Stmt) LongDataSent() bool { return st.longOn != nil }
