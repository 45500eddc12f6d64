package state

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/zerokeeper/zero/proxy/gate"
	"github.com/zerokeeper/zero/proxy/mysql/internal/backend"
	"github.com/zerokeeper/zero/proxy/mysql/internal/link"
	"github.com/zerokeeper/zero/proxy/mysql/packet"
	"github.com/zerokeeper/zero/proxy/mysql/sqltext"
)

// A procedure, a stored function or dynamic SQL can change the session in ways that no text shows. Only the session's server
// knows those changes, so the proxy asks it before the session leaves its connection.

var (
	// ErrDiscard tells the caller to close the connection. A command that has not been sent may go on with another one.
	ErrDiscard = errors.New("the server connection must be closed")
	// ErrWorkLost means that the connection failed while it had a transaction or locks, so the session must end.
	ErrWorkLost = errors.New("the transaction or the locks are lost")
)

// errLocksReleased means that the inspection has found locks, which it can do only by releasing them.
var errLocksReleased = errors.New("the session had locks of GET_LOCK")

// Inspector updates a State with what only its server knows, by running queries on the session's own connection.
type Inspector struct {
	state *State
	conn  *backend.Conn // nil if the session has none
	gate  *gate.Gate    // of the host group; it knows whether a failover has given the server up

	amendKeys func([]string) []string // changes which variables are read after hidden code; may be nil
}

// Inspector returns the inspector for the session's connection b, which may be nil. g is the host group's gate.
func (s *State) Inspector(b *backend.Conn, g *gate.Gate) Inspector {
	return Inspector{state: s, conn: b, gate: g}
}

// usable reports whether there is a connection, and the server has not closed it.
func (in Inspector) usable() bool { return in.conn != nil && link.Quiet(in.conn.Net) }

// LeavingTimeout bounds a question to a server that may be dead.
const LeavingTimeout = 500 * time.Millisecond

// questionTimeout bounds the wait for an answer about the session. A severed primary may be dead.
func (in Inspector) questionTimeout() time.Duration {
	if in.conn.Severed(in.gate) {
		return LeavingTimeout
	}
	return in.state.cfg.ReadTimeout
}

// NeedsInspection reports whether the session has state that only the server knows.
func (s *State) NeedsInspection() bool {
	return len(s.unread) > 0 || s.unseen != "" || s.left.onServer&sqltext.LeftInsertID != 0 || s.found.unread() || s.locks.due
}

// RanHiddenCode reports whether a routine, a trigger or dynamic SQL may have changed the session. Inspect is then expensive.
func (s *State) RanHiddenCode() bool { return s.unseen != "" }

// Inspect reads all that only the server knows about the session. What cannot be read makes the session unmovable.
// After any error the caller closes the connection. See ErrDiscard and ErrWorkLost.
func (in Inspector) Inspect(account GroupAccount) error {
	s := in.state
	if err := in.saveFoundRows(); err != nil {
		return err
	}
	if err := in.saveWarnings(); err != nil {
		return err
	}
	if s.locks.due {
		s.left.lose(sqltext.LeftCounts)
		if err := in.askLocks(); err != nil {
			return fmt.Errorf("%w: %w", ErrWorkLost, err)
		}
	}
	if err := in.Verify(LeavingTimeout); err != nil {
		return err
	}
	if s.NeedsInspection() {
		s.left.lose(sqltext.LeftCounts) // the questions overwrite the counts
		if !VerifiesUnnoticed(in.conn) {
			s.left.lose(sqltext.LeftWarnings)
		}
	}
	if s.left.onServer&sqltext.LeftInsertID != 0 && in.usable() {
		s.unread = append(s.unread, insertIDKey)
		s.setInsertID(0)
	}
	if err := in.readBack(); err != nil {
		return err
	}
	if s.unseen == "" || s.InTransaction() || !in.usable() {
		return nil
	}
	if err := in.runClock(); err != nil {
		return err
	}
	return in.inspectUnseen(account)
}

// inspectUnseen finds out what routines, triggers and dynamic SQL have done to the session.
func (in Inspector) inspectUnseen(account GroupAccount) error {
	s := in.state
	if err := in.forgetDroppedTables(); err != nil {
		return err
	}
	if s.unmovableAnyway() {
		return nil
	}
	s.left.lose(sqltext.LeftWarnings) // a query of tables clears them
	found, err := in.examine(account)
	var refused *packet.Error
	switch {
	case errors.Is(err, errLocksReleased):
		s.unseen = "" // examine has pinned the session with a more exact reason
		return ErrDiscard
	case errors.As(err, &refused), errors.Is(err, packet.ErrMalformed):
		return nil // this server cannot report the state, which stays unseen
	case err != nil:
		return err
	}
	if err := in.capture(found.keys); err != nil {
		return err
	}
	if err := in.forgetDroppedTables(); err != nil {
		return err
	}
	s.unseen, s.changedUnseen, s.scopeUnknown, s.after = "", false, false, afterRoutines{}
	if !found.unlisted {
		s.left.onServer &^= sqltext.LeftUnnamedVariable
	}
	return nil
}

// unmovableAnyway reports whether the session cannot be moved whatever the server says.
func (s *State) unmovableAnyway() bool {
	unseen := s.unseen
	s.unseen = ""
	defer func() { s.unseen = unseen }()
	return s.Unmovable() != ""
}

// inspection is what a server knows about a session.
type inspection struct {
	locks, temporary, handlers, prepared int

	lastInsertID uint64
	db           string
	keys         []string // of its variables
	unlisted     bool     // keys may lack user variables
}

// examine inspects the session, and pins it if it has unmovable state.
func (in Inspector) examine(account GroupAccount) (found inspection, err error) {
	s := in.state
	if in.conn.MySQL8 {
		found, err = in.inspectMySQL(account)
	} else {
		found, err = in.inspectMariaDB()
	}
	for _, object := range []struct {
		there  bool
		reason string
	}{
		{found.handlers > 0, "and has or had a HANDLER"}, {found.prepared > s.countPrepared(), "and has or had a statement of PREPARE"},
	} {
		if object.there {
			s.addPin(s.hiddenCodePin(object.reason))
		}
	}
	if found.locks > 0 {
		s.addPin(s.hiddenCodePin("and its locks of GET_LOCK were released"))
		return found, errLocksReleased
	}
	if found.temporary > 0 {
		s.hidden.reason = s.hiddenCodePin("and has or had temporary tables")
	}
	if err != nil {
		return found, err
	}
	// The server's list omits a variable that a routine has set back to the global value.
	for key, r := range s.records {
		if strings.HasPrefix(r.text, "SET SESSION `") && key != "timestamp" && !strings.HasPrefix(key, "session_track_") {
			found.keys = append(found.keys, key)
		}
	}
	if s.scopeUnknown {
		found.keys = append(found.keys, scopeVariables...)
	}
	if in.amendKeys != nil {
		found.keys = in.amendKeys(found.keys)
	}
	slices.Sort(found.keys) // a character set precedes its collation
	found.keys = slices.Compact(found.keys)
	if found.db != s.db {
		s.setDatabase(found.db)
	}
	s.setInsertID(found.lastInsertID)
	return found, nil
}
