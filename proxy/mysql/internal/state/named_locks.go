package state

import (
	"encoding/hex"
	"errors"
	"slices"
	"strings"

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

// HoldsLock reports whether the session may hold a lock of GET_LOCK.
func (s *State) HoldsLock() bool { return len(s.userLocks) > 0 }

// CheckLocks records the lock calls of an answered command. The query for the locks overwrites counts and warnings, so it runs at
// once only if the command has left none. Otherwise the session counts as a holder until its next lock call, or until Inspect.
// An error means that the connection has failed, and that any locks are gone.
func (in Inspector) CheckLocks(x *Statement) error {
	s := in.state
	info, l := x.Info, &s.locks
	if info.Locks == nil && info.Unlocks == 0 {
		l.due = l.due || info.Unseen != "" && len(l.names) > 0 // a routine may have released them
		return nil
	}
	if info.UnlocksAll && x.Err == nil && info.Locks == nil {
		*l, s.userLocks = namedLocks{}, nil
		return nil
	}
	before := len(l.names)
	unnoticed := x.Err == nil && x.Last.Affected == 0 && !info.CalcFoundRows && !x.Cursor && !(in.conn.MySQL8 && x.Last.Warnings > 0)
	for _, name := range info.Locks {
		text := lockExpression(x, name)
		changes := strings.ContainsAny(text, "@(") && (info.Count > 1 || len(x.captures) > 0 || !unnoticed) // the name may have another value by the time of the query
		switch {
		case text != "" && !changes && len(text) <= maxLockName && len(l.names) < maxLockNames:
			l.names = append(l.names, text)
		case x.Err == nil:
			l.unnamed++
		}
	}
	l.due = len(l.names) > 0
	if unnoticed {
		if err := in.askLocks(); err != nil {
			return err
		}
	}
	if others := info.Unlocks - max(before-len(l.names), 0); l.unnamed > 0 && others > 0 && x.Err == nil {
		l.unnamed = max(l.unnamed-others, 0)
		s.unseen = "GET_LOCK with a computed name" // Inspect checks that no lock is left
	}
	s.countLocks()
	return nil
}

// countLocks replaces the locks that the texts have shown by those that the server has confirmed or may still hold.
func (s *State) countLocks() {
	s.userLocks = nil
	if len(s.locks.names)+s.locks.unnamed > 0 {
		s.userLocks = map[string]int{"": len(s.locks.names) + s.locks.unnamed}
	}
}

// lockExpression returns SQL for a lock's name, or "".
func lockExpression(x *Statement, name sqltext.LockName) string {
	if name.Parameter == 0 || x.Stmt == nil || !x.Cmd.Complete || x.Stmt.HasLongData() {
		return name.Expression
	}
	value, ok := packet.StringParameter(x.Cmd.Data, x.Stmt.Types(), name.Parameter-1, x.Cmd.Caps)
	if !ok || slices.ContainsFunc(value, func(c byte) bool { return c > '~' }) { // other bytes depend on character sets
		return ""
	}
	return "_utf8mb4 X'" + hex.EncodeToString(value) + "'"
}

// askLocks keeps the names whose locks the session has, as literals. It returns only errors of the connection.
func (in Inspector) askLocks() error {
	l := &in.state.locks
	if !l.due || !in.usable() {
		return nil
	}
	var columns []string
	for _, name := range l.names {
		columns = append(columns, "CAST(IF(IS_USED_LOCK("+name+")=CONNECTION_ID(),CONCAT(CHARSET(CONCAT("+name+")),' ',HEX(CONCAT("+name+"))),'') AS BINARY) v")
	}
	row, err := in.conn.QueryRow("SELECT "+strings.Join(columns, ",")+" LIMIT 1", len(columns), in.questionTimeout())
	if _, refused := errors.AsType[*packet.Error](err); refused || errors.Is(err, packet.ErrMalformed) {
		*l = namedLocks{unnamed: l.unnamed + len(l.names)} // a lock that cannot be checked counts as held
		return nil
	} else if err != nil {
		return err
	}
	l.names, l.due = nil, false
	for _, answer := range row {
		charset, hexed, held := strings.Cut(string(answer), " ")
		switch name := "_" + charset + " X'" + hexed + "'"; {
		case !held, slices.Contains(l.names, name):
		case NameLike(charset) && NameLike(hexed):
			l.names = append(l.names, name)
		default:
			l.unnamed++
		}
	}
	in.state.countLocks()
	return nil
}
