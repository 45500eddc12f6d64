package mysql

import (
	"bytes"
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/zerokeeper/zero/proxy/mysql/internal/backend"
	"github.com/zerokeeper/zero/proxy/mysql/internal/link"
	"github.com/zerokeeper/zero/proxy/mysql/packet"
	"github.com/zerokeeper/zero/proxy/mysql/sqltext"
)

// A procedure, a stored function or dynamic SQL can change the session in ways that no text shows.
// Only the session's server knows those changes. In a planned switch the proxy asks that server
// after writes are held, and before the server's connections are closed (AskAhead).

// examineQuery is MariaDB's. It counts a connection's unmovable objects and lists its variables. RELEASE_ALL_LOCKS()
// is the only way to detect locks with unknown names. The query has no empty string, which EMPTY_STRING_IS_NULL would change.
const examineQuery = `SELECT CONCAT(RELEASE_ALL_LOCKS(),' ',(SELECT CONCAT_WS(' ',SUM(IF(VARIABLE_NAME='COM_CREATE_TEMPORARY_TABLE',VARIABLE_VALUE,0)),
SUM(IF(VARIABLE_NAME IN ('COM_ALTER_TABLE','COM_RENAME_TABLE'),VARIABLE_VALUE,0)),
SUM(IF(VARIABLE_NAME='COM_HA_OPEN',VARIABLE_VALUE,0)),SUM(IF(VARIABLE_NAME='COM_PREPARE_SQL',VARIABLE_VALUE,0))-SUM(IF(VARIABLE_NAME='COM_DEALLOC_SQL',VARIABLE_VALUE,0))) FROM information_schema.SESSION_STATUS
WHERE VARIABLE_NAME IN ('COM_CREATE_TEMPORARY_TABLE','COM_ALTER_TABLE','COM_RENAME_TABLE','COM_HA_OPEN','COM_PREPARE_SQL','COM_DEALLOC_SQL')),' ',LAST_INSERT_ID()),
DATABASE(),
(SELECT CONCAT_WS(' ',COUNT(*),GROUP_CONCAT(HEX(LOWER(VARIABLE_NAME)) SEPARATOR ' ')) FROM information_schema.SYSTEM_VARIABLES
WHERE VARIABLE_SCOPE='SESSION' AND READ_ONLY='NO' AND NOT(SESSION_VALUE<=>GLOBAL_VALUE) AND VARIABLE_NAME NOT IN ('AUTOCOMMIT','SQL_LOG_BIN','GTID_DOMAIN_ID','SERVER_ID',
'SESSION_TRACK_STATE_CHANGE','SESSION_TRACK_TRANSACTION_INFO')),
(SELECT CONCAT_WS(' ',COUNT(*),GROUP_CONCAT(HEX(CONCAT('@',LOWER(VARIABLE_NAME))) SEPARATOR ' ')) FROM information_schema.USER_VARIABLES) LIMIT 1`

// errLocksReleased: examineQuery released the session's locks, so the session must end.
var errLocksReleased = errors.New("the session had locks of GET_LOCK")

// hasToAsk reports whether the session has state that only the server knows.
func (s *session) hasToAsk() bool {
	return len(s.unread) > 0 || s.state.unseen != "" || s.state.left.present&sqltext.LeftInsertID != 0 || s.state.found.unread || s.state.locks.due
}

// ask reads the hidden session state from the current server. State that cannot be read makes the
// session unmovable.
func (s *session) ask() error {
	if err := s.saveFoundRows(); err != nil {
		return s.lost(false, err)
	}
	if s.state.locks.due {
		s.state.left.lose(sqltext.LeftCounts)
		if err := s.askLocks(); err != nil {
			return s.lost(true, err)
		}
	}
	s.verify(leavingTimeout)
	if s.hasToAsk() {
		s.state.left.lose(sqltext.LeftCounts) // the questions overwrite the counts
		if !s.verifiesUnnoticed() {
			s.state.left.lose(sqltext.LeftWarnings)
		}
	}
	if s.state.left.present&sqltext.LeftInsertID != 0 && s.backend != nil && link.Quiet(s.backend.Net) {
		s.unread = append(s.unread, insertIDKey)
		s.state.setInsertID(0)
	}
	if err := s.readBack(); err != nil {
		return err
	}
	b := s.backend
	if s.state.unseen == "" || b == nil || s.inTransaction() || !link.Quiet(b.Net) {
		return nil
	}
	if err := s.forgetDroppedTables(b); err != nil {
		return s.lost(false, err)
	}
	if s.tied() {
		return nil
	}
	s.state.left.lose(sqltext.LeftWarnings) // a query of tables clears them
	found, err := s.examine(b)
	var refused *packet.Error
	switch {
	case errors.Is(err, errLocksReleased):
		s.state.unseen = "" // the pin says more
		s.loseBackend()
		return nil
	case errors.As(err, &refused), errors.Is(err, packet.ErrMalformed):
		return nil // this server cannot report the state, which stays unseen
	case err != nil:
		return s.lost(false, err)
	}
	if err := s.capture(b, found.keys); err != nil {
		return s.lost(false, err)
	}
	if err := s.forgetDroppedTables(b); err != nil {
		return s.lost(false, err)
	}
	s.state.unseen, s.state.changedUnseen, s.state.scopeUnknown = "", false, false
	if !found.unlisted {
		s.state.left.present &^= sqltext.LeftUnnamedVariable
	}
	return nil
}

// questionTimeout bounds the wait for an answer about the session. A severed primary may be dead.
func (s *session) questionTimeout(b *backend.Conn) time.Duration {
	if b.Severed(s.group.Gate) {
		return leavingTimeout
	}
	return s.srv.cfg.ReadTimeout
}

// tied reports whether the session cannot be moved whatever the server says.
func (s *session) tied() bool {
	unseen := s.state.unseen
	s.state.unseen = ""
	defer func() { s.state.unseen = unseen }()
	return s.unmovable() != ""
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
func (s *session) examine(b *backend.Conn) (inspection, error) {
	inspect := s.inspectMariaDB
	if b.MySQL8 {
		inspect = s.inspectMySQL
	}
	found, err := inspect(b)
	for _, object := range []struct {
		there  bool
		reason string
	}{
		{found.handlers > 0, "a HANDLER"}, {found.prepared > s.state.countPrepared(), "a statement of PREPARE"},
	} {
		if object.there {
			s.state.pin("it has run " + s.state.unseen + ", and has or had " + object.reason)
		}
	}
	if found.locks > 0 {
		s.state.pin("it has run " + s.state.unseen + ", and its locks of GET_LOCK were released")
		return found, errLocksReleased
	}
	if found.temporary > 0 {
		s.state.hidden.reason = "it has run " + s.state.unseen + ", and has or had temporary tables"
	}
	if err != nil {
		return found, err
	}
	// The server's list omits a variable that a routine has set back to the global value.
	for key, r := range s.state.records {
		if strings.HasPrefix(r.text, "SET SESSION `") && key != "timestamp" && !strings.HasPrefix(key, "session_track_") {
			found.keys = append(found.keys, key)
		}
	}
	if s.state.scopeUnknown {
		found.keys = append(found.keys, scopeVariables...)
	}
	slices.Sort(found.keys) // a character set precedes its collation
	found.keys = slices.Compact(found.keys)
	if found.db != s.state.db {
		s.state.setDatabase(found.db)
	}
	s.state.setInsertID(found.lastInsertID)
	return found, nil
}

// inspectMariaDB asks a MariaDB server about the session.
func (s *session) inspectMariaDB(b *backend.Conn) (found inspection, err error) {
	row, err := b.QueryRow(examineQuery, 4, s.questionTimeout(b))
	if err != nil {
		return found, err
	}
	var renames int
	if _, err := fmt.Sscan(string(row[0]), &found.locks, &found.temporary, &renames, &found.handlers, &found.prepared, &found.lastInsertID); err != nil {
		return found, fmt.Errorf("%w: what the session has done: %q", packet.ErrMalformed, row[0])
	}
	if found.temporary == s.state.hidden.own && renames == 0 { // the client has created them all, and dropped them by those names
		found.temporary = 0
	}
	found.db = string(row[1])
	for _, list := range row[2:] {
		count, names, _ := bytes.Cut(list, []byte(" "))
		fields := bytes.Fields(names)
		if n, err := strconv.Atoi(string(count)); err != nil || n != len(fields) {
			return found, fmt.Errorf("%w: %d of %s names of variables", packet.ErrMalformed, len(fields), count) // group_concat_max_len is short
		}
		for _, field := range fields {
			name, err := hex.DecodeString(string(field))
			if err != nil {
				return found, fmt.Errorf("%w: name of a variable: %w", packet.ErrMalformed, err)
			}
			found.keys = append(found.keys, string(name))
		}
	}
	return found, nil
}

// countPrepared counts the recorded PREPARE statements.
func (s *sessionState) countPrepared() (n int) {
	for key := range s.records {
		if strings.HasPrefix(key, "prepare ") {
			n++
		}
	}
	return n
}

// askSilence is how long AskAhead waits without any answer. Clients are held meanwhile.
const askSilence = 100 * time.Millisecond

// AskAhead makes the idle sessions of a host group read their hidden state while their server still
// answers. Call it after writes are held. AskAhead returns when all sessions are done, when the answers stop,
// or when ctx ends.
func (srv *Server) AskAhead(ctx context.Context, hostGroup string) {
	var asked []chan struct{}
	for _, s := range srv.all() {
		s.mu.Lock()
		if s.idle && s.asks && s.user.HostGroup == hostGroup {
			asked = append(asked, s.wake())
		}
		s.mu.Unlock()
	}
	awaitAnswers(ctx, asked)
}

// awaitAnswers waits until all channels are closed. It gives up when none is closed for askSilence.
func awaitAnswers(ctx context.Context, asked []chan struct{}) {
	for len(asked) > 0 {
		select {
		case <-asked[0]:
			asked = asked[1:]
		case <-time.After(askSilence):
			before := len(asked)
			if asked = slices.DeleteFunc(asked, answered); len(asked) == before {
				return
			}
		case <-ctx.Done():
			return
		}
	}
}

func answered(done chan struct{}) bool {
	select {
	case <-done:
		return true
	default:
		return false
	}
}

// wake makes an idle session call askWoken, and then close the channel. The caller holds mu.
func (s *session) wake() chan struct{} {
	if s.ahead == nil {
		s.ahead = make(chan struct{})
		_ = s.client.Net.SetReadDeadline(past)
	}
	return s.ahead
}

// maxExamining bounds the idle sessions that are examined at once. Thousands of examinations would
// delay the fence of their server, and none would finish in time.
const maxExamining = 16

// askWoken serves wake.
func (s *session) askWoken() error {
	if s.verifiesUnnoticed() {
		s.verify(s.srv.cfg.Dialer.Timeout)
	}
	if s.state.unseen != "" && !s.inTransaction() {
		select {
		case s.srv.examining <- struct{}{}:
			defer func() { <-s.srv.examining }()
		case <-time.After(s.srv.cfg.Dialer.Timeout):
			return nil // the state stays unseen
		}
	}
	err := s.askIfHeld()
	if !s.bound() {
		s.release() // its lock has turned out not to be held
	}
	return err
}

// heldForSwitch reports whether a switch holds the session's gate.
func (s *session) heldForSwitch() bool {
	g := s.group.Gate
	if g == nil {
		return false
	}
	_, open, _ := g.Current()
	return !open && g.FenceExpected()
}

// askIfHeld calls ask if a switch began during the command. The session still has its ticket, so
// the switch waits.
func (s *session) askIfHeld() error {
	if !s.hasToAsk() && !s.unverified || s.inTransaction() || s.group.Gate == nil {
		return nil
	}
	if _, open, _ := s.group.Gate.Current(); open {
		return nil
	}
	return s.ask()
}
