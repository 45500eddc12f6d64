package prepared

import (
	"encoding/binary"
	"fmt"
	"slices"

	"github.com/zerokeeper/zero/proxy/mysql/internal/backend"
	"github.com/zerokeeper/zero/proxy/mysql/internal/digest"
	"github.com/zerokeeper/zero/proxy/mysql/internal/frontend"
	"github.com/zerokeeper/zero/proxy/mysql/packet"
	"github.com/zerokeeper/zero/proxy/mysql/sqltext"
)

// Stmt is a prepared statement. Each server connection assigns its own id at the statement's first use there.
type Stmt struct {
	ID     uint32 // the id that the client uses
	Text   []byte // nil if it was too long to keep
	Info   sqltext.Analysis
	Shape  *digest.Statement // nil without digests
	Scope  Scope
	Params int
	Cursor bool // rows are still to be fetched

	types   []byte        // of the parameters, as the client last sent them
	typesOn *backend.Stmt // the preparation that last received the types

	retyping retyping

	long      []longData
	longBytes int
	longOn    *backend.Stmt // the preparation that has all of long
	longLost  bool          // more long data came than is kept
}

// unmovable returns the reason why the statement prevents a move, or "".
func (st *Stmt) unmovable() string {
	switch {
	case st.Cursor:
		return "it has an open cursor"
	case st.Text == nil:
		return "it has a prepared statement that is too long to be kept"
	case st.longLost:
		return "it has sent more long data than is kept"
	}
	return ""
}

// unbound reports whether an execution lacks its parameter types. MariaDB refuses that only under
// the id LatestID. The server sees the real id, so without this check a value could become
// NULL.
func (st *Stmt) unbound(cmd *frontend.Command) bool {
	l, ok := packet.ParseExecute(cmd.Data, st.Params, cmd.Caps)
	return st.Params > 0 && (!ok || !l.Bound)
}

// peekAnswer is enough of an answer's first packet for most error messages.
const peekAnswer = 512

// PrepareOn prepares the statement on a connection that does not know it. It returns a *packet.Error if the server refuses.
func (st *Stmt) PrepareOn(b *backend.Conn) error {
	if err := b.Write(packet.AppendPackets(nil, append([]byte{packet.ComStmtPrepare}, st.Text...))); err != nil {
		return fmt.Errorf("prepare again: %w", err)
	}
	h, err := b.Peek(peekAnswer)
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
	b.Keep(st.ID, on)
	if st.Params != on.Params {
		b.Forget(st.ID)
		return packet.Errorf(packet.CodeUnknownError, packet.StateGeneral, "prepared on another server the statement has %d parameters, and had %d", on.Params, st.Params)
	}
	return nil
}

// Bind makes a client's COM_STMT_ command valid on b, which has prepared the statement. It writes the server's id into cmd,
// and sends the long data that b lacks. If b also lacks the parameter types, Bind returns packets to send in place of cmd.
// longLimit is that of AddLongData.
func (st *Stmt) Bind(b *backend.Conn, client *frontend.Conn, cmd *frontend.Command, longLimit int) (replacement []byte, _ error) {
	on := b.Stmt(st.ID)
	binary.LittleEndian.PutUint32(cmd.Data[1:5], on.ID)
	if !cmd.Executes() {
		return nil, nil
	}
	if b.MySQL8 {
		st.noteExecution(cmd)
	}
	if err := st.resendLong(b, on, longLimit); err != nil {
		return nil, err
	}
	layout, ok := packet.ParseExecute(cmd.Data, st.Params, cmd.Caps)
	switch {
	case !ok: // no parameters, or malformed: the server reports the error
	case layout.Bound:
		st.types = append(st.types[:0], layout.Types...)
		st.typesOn = on
	case st.typesOn != on && st.types != nil && layout.Count == st.Params:
		if !cmd.Complete {
			// Inserting the types shifts all packet boundaries, so the whole command is needed.
			if err := client.ReadWhole(cmd); err != nil {
				return nil, err
			}
		}
		replacement = packet.AppendPackets(nil, packet.InsertTypes(cmd.Data, layout, st.types))
		st.typesOn = on
	}
	return replacement, nil
}

// NoteTypes keeps the parameter types of an execution that no server gets, because the client need not send them again.
func (st *Stmt) NoteTypes(cmd *frontend.Command) {
	if layout, ok := packet.ParseExecute(cmd.Data, st.Params, cmd.Caps); ok && layout.Bound {
		st.types, st.typesOn = slices.Clone(layout.Types), nil
	}
}

// Unbind records that the server no longer has the parameter types and the long data, so the next Bind sends both.
func (st *Stmt) Unbind() { st.longOn, st.typesOn = nil, nil }

// SelfContained reports whether an execution can run on any connection: it needs no long data, and uses no cursor.
func (st *Stmt) SelfContained(cmd *frontend.Command) bool {
	const cursorFlags = 0x07
	data := cmd.Data
	if len(data) < 10 || data[5]&cursorFlags != 0 || st.Cursor || st.long != nil || st.longLost {
		return false
	}
	layout, ok := packet.ParseExecute(data, st.Params, cmd.Caps)
	return st.Params == 0 || ok && (layout.Bound || st.types != nil && layout.Count == st.Params)
}

// Types returns the parameter types that the client has sent last.
func (st *Stmt) Types() []byte { return st.types }

// Copy returns the statement under another id, for one execution on a connection that sessions share.
func (st *Stmt) Copy(id uint32) *Stmt {
	return &Stmt{ID: id, Text: st.Text, Scope: st.Scope, Params: st.Params, types: slices.Clone(st.types)}
}

// TakeTypes takes over the parameter types after the execution of a Copy. The session's own connection has not seen them.
func (st *Stmt) TakeTypes(from *Stmt) { st.types, st.typesOn = from.types, nil }
