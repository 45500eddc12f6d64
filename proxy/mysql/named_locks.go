package mysql

import (
	"encoding/hex"
	"errors"
	"slices"
	"strings"

	"github.com/zerokeeper/zero/proxy/mysql/internal/backend"
	"github.com/zerokeeper/zero/proxy/mysql/internal/link"
	"github.com/zerokeeper/zero/proxy/mysql/packet"
	"github.com/zerokeeper/zero/proxy/mysql/sqltext"
)

// A holder of GET_LOCK keeps its ticket, so a planned switch waits for it. A statement's text does not say whether it got the
// lock, and no ordinary account can list a session's locks. The session therefore asks its own connection, name by name.

// namedLocks are the locks of GET_LOCK that a session may hold.
type namedLocks struct {
	names   []string // SQL expressions
	due     bool     // the server was not asked since a statement that takes or releases locks
	unnamed int      // calls with a name that cannot be learned, less the releases that may be theirs
}

const (
	maxLockNames = 256
	maxLockName  = 1 << 10 // bytes of an expression
)

func (s *session) holdsLock() bool { return len(s.state.userLocks) > 0 }

// bound reports whether the session must stay on its server connection, and keep its ticket.
func (s *session) bound() bool { return s.inTransaction() || s.holdsLock() }

// errLost tells a bound session that its server connection has ended.
func (s *session) errLost(why string) *packet.Error {
	if s.holdsLock() {
		return packet.Errorf(packet.CodeConnectionKilled, packet.StateConnectionFailure,
			"Lost connection to server: the locks of GET_LOCK were released, and any open transaction was rolled back (host group [%s]: %s)", s.group.Name, why)
	}
	return errTransactionLost(s.group.Name, why)
}

// noteLocks records the lock calls of an answered command. It asks the server at once if the client cannot miss what the
// question overwrites. Otherwise the session counts as a holder until its next lock call, or until a switch asks.
func (s *session) noteLocks(b *backend.Conn, x *exchange) error {
	info, l := x.info, &s.state.locks
	if info.Locks == nil && info.Unlocks == 0 {
		l.due = l.due || info.Unseen != "" && len(l.names) > 0 // a routine may have released them
		return nil
	}
	if info.UnlocksAll && x.err == nil && info.Locks == nil {
		*l, s.state.userLocks = namedLocks{}, nil
		return nil
	}
	before := len(l.names)
	unnoticed := x.err == nil && x.last.Affected == 0 && !info.CalcFoundRows && !x.cursor && !(b.MySQL8 && x.last.Warnings > 0)
	for _, name := range info.Locks {
		text := lockExpression(x, name, s.caps)
		changes := strings.ContainsAny(text, "@(") && (info.Count > 1 || len(x.captures) > 0 || !unnoticed) // before the question
		switch {
		case text != "" && !changes && len(text) <= maxLockName && len(l.names) < maxLockNames:
			l.names = append(l.names, text)
		case x.err == nil:
			l.unnamed++
		}
	}
	l.due = len(l.names) > 0
	if unnoticed {
		if err := s.askLocks(); err != nil {
			return err
		}
	}
	if others := info.Unlocks - max(before-len(l.names), 0); l.unnamed > 0 && others > 0 && x.err == nil {
		l.unnamed = max(l.unnamed-others, 0)
		s.state.unseen = "GET_LOCK with a computed name" // a move makes sure
	}
	s.state.countLocks()
	return nil
}

// countLocks replaces what the texts have said about locks.
func (s *sessionState) countLocks() {
	if s.userLocks = nil; len(s.locks.names)+s.locks.unnamed > 0 {
		s.userLocks = map[string]int{"": len(s.locks.names) + s.locks.unnamed}
	}
}

// lockExpression returns SQL for a lock's name, or "".
func lockExpression(x *exchange, name sqltext.LockName, caps uint32) string {
	if name.Parameter == 0 || x.stmt == nil || !x.cmd.complete || len(x.stmt.long) > 0 || x.stmt.longLost {
		return name.Expression
	}
	value, ok := packet.StringParameter(x.cmd.data, x.stmt.types, name.Parameter-1, caps)
	if !ok || slices.ContainsFunc(value, func(c byte) bool { return c > '~' }) { // other bytes depend on character sets
		return ""
	}
	return "_utf8mb4 X'" + hex.EncodeToString(value) + "'"
}

// askLocks keeps the names whose locks the session has, as literals. It returns only errors of the connection.
func (s *session) askLocks() error {
	l, b := &s.state.locks, s.backend
	if !l.due || b == nil || !link.Quiet(b.Net) {
		return nil
	}
	var columns []string
	for _, name := range l.names {
		columns = append(columns, "CAST(IF(IS_USED_LOCK("+name+")=CONNECTION_ID(),CONCAT(CHARSET(CONCAT("+name+")),' ',HEX(CONCAT("+name+"))),'') AS BINARY) v")
	}
	row, err := b.QueryRow("SELECT "+strings.Join(columns, ",")+" LIMIT 1", len(columns), s.questionTimeout(b))
	if _, refused := errors.AsType[*packet.Error](err); refused || errors.Is(err, packet.ErrMalformed) {
		*l = namedLocks{unnamed: l.unnamed + len(l.names)} // unknown is not free
		return nil
	} else if err != nil {
		return err
	}
	l.names, l.due = nil, false
	for _, answer := range row {
		charset, hexed, held := strings.Cut(string(answer), " ")
		switch name := "_" + charset + " X'" + hexed + "'"; {
		case !held, slices.Contains(l.names, name):
		case nameLike(charset) && nameLike(hexed):
			l.names = append(l.names, name)
		default:
			l.unnamed++
		}
	}
	s.state.countLocks()
	return nil
}
