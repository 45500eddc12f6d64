package backend

import (
	"encoding/binary"
	"fmt"

	"github.com/zerokeeper/zero/proxy/mysql/packet"
)

// Stmt is a prepared statement on one connection.
type Stmt struct {
	ID              uint32 // the server's
	Params, Columns int
}

// ParsePrepared reads the first packet of a successful answer to COM_STMT_PREPARE.
func ParsePrepared(payload []byte) (*Stmt, error) {
	if len(payload) < 9 || payload[0] != packet.HeadOK {
		return nil, fmt.Errorf("%w: answer to prepare of %d bytes", packet.ErrMalformed, len(payload))
	}
	le := binary.LittleEndian
	return &Stmt{ID: le.Uint32(payload[1:5]), Columns: int(le.Uint16(payload[5:7])), Params: int(le.Uint16(payload[7:9]))}, nil
}

// Keep records a prepared statement under the proxy's id.
func (b *Conn) Keep(id uint32, st *Stmt) {
	if b.Stmts == nil {
		b.Stmts = make(map[uint32]*Stmt)
	}
	b.Stmts[id] = st
}

// Stmt returns the statement with the proxy's id, or nil if the server does not know it. b may be nil.
func (b *Conn) Stmt(id uint32) *Stmt {
	if b == nil {
		return nil
	}
	return b.Stmts[id]
}

// Forget closes the statement with the proxy's id, if the server knows it. b may be nil.
func (b *Conn) Forget(id uint32) {
	if st := b.Stmt(id); st != nil {
		delete(b.Stmts, id)
		_ = b.closeStatement(st.ID) // the next command notices a dead connection
	}
}

// closeStatement sends COM_STMT_CLOSE, which has no answer.
func (b *Conn) closeStatement(id uint32) error {
	return b.Write(packet.AppendPacket(nil, 0, binary.LittleEndian.AppendUint32([]byte{packet.ComStmtClose}, id)))
}

// Definitions is how many packets describe n parameters or columns.
func (b *Conn) Definitions(n int) int {
	if n > 0 && b.Caps&packet.CapDeprecateEOF == 0 {
		return n + 1 // an EOF ends them
	}
	return n
}
