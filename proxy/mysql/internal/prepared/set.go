package prepared

import (
	"encoding/binary"

	"github.com/zerokeeper/zero/proxy/mysql/internal/backend"
	"github.com/zerokeeper/zero/proxy/mysql/internal/frontend"
	"github.com/zerokeeper/zero/proxy/mysql/packet"
)

// LatestID is the id by which MariaDB's clients name their latest prepared statement. These
// clients send the execution before the preparation is answered.
const LatestID = 1<<32 - 1

// Set holds the prepared statements of one session. The zero value is empty.
type Set struct {
	stmts     map[uint32]*Stmt
	lastID    uint32 // the latest id that NewID gave out
	latest    uint32 // the id from the latest COM_STMT_PREPARE; 0 if that command failed
	longBytes int    // the long data of all statements
}

// Len counts the statements.
func (s *Set) Len() int { return len(s.stmts) }

// BeginPrepare records that a COM_STMT_PREPARE has come. Until Add, the id -1 names no statement, so that an execution
// sent behind a failed preparation does not run an earlier statement.
func (s *Set) BeginPrepare() { s.latest = 0 }

// NewID returns an id that no prepared statement of the session has.
func (s *Set) NewID() uint32 {
	for {
		s.lastID++
		if id := s.lastID; id != 0 && id != LatestID && s.stmts[id] == nil {
			return id
		}
	}
}

// Add stores a statement that a server has prepared.
func (s *Set) Add(st *Stmt) {
	if s.stmts == nil {
		s.stmts = make(map[uint32]*Stmt)
	}
	s.stmts[st.ID], s.latest = st, st.ID
}

// statementOf finds the statement that a COM_STMT_ command names, nil if there is none, and returns the client's id.
func (s *Set) statementOf(cmd *frontend.Command) (st *Stmt, id uint32) {
	if len(cmd.Data) < 5 {
		return nil, 0
	}
	id = binary.LittleEndian.Uint32(cmd.Data[1:5])
	if id == LatestID {
		return s.stmts[s.latest], id
	}
	return s.stmts[id], id
}

// Find returns the statement that a COM_STMT_ command names, or the error with which a server would answer.
func (s *Set) Find(cmd *frontend.Command) (*Stmt, *packet.Error) {
	st, id := s.statementOf(cmd)
	switch {
	case st == nil:
		return nil, errUnknownStmt(id, cmd.Code())
	case id == LatestID && cmd.Executes() && st.unbound(cmd):
		return nil, packet.Errorf(packet.CodeMalformed, packet.StateGeneral, "Malformed communication packet")
	}
	return st, nil
}

// errUnknownStmt is the server's answer to a COM_STMT_ command that names no statement.
func errUnknownStmt(id uint32, code byte) *packet.Error {
	name := map[byte]string{packet.ComStmtExecute: "execute", packet.ComStmtFetch: "fetch", packet.ComStmtReset: "reset"}[code]
	return packet.Errorf(packet.CodeUnknownStmt, packet.StateGeneral, "Unknown prepared statement handler (%d) given to mysqld_stmt_%s", id, name)
}

// Close serves COM_STMT_CLOSE. b is the session's server connection, or nil.
func (s *Set) Close(cmd *frontend.Command, b *backend.Conn) {
	if st, _ := s.statementOf(cmd); st != nil {
		b.Forget(st.ID)
		s.DropLongData(st)
		delete(s.stmts, st.ID)
	}
}

// Clear forgets all statements. Later statements get other ids.
func (s *Set) Clear() { s.stmts, s.longBytes = nil, 0 }

// Unmovable returns why one of the statements cannot move to another connection, or "".
func (s *Set) Unmovable() string {
	for _, st := range s.stmts {
		if reason := st.unmovable(); reason != "" {
			return reason
		}
	}
	return ""
}
