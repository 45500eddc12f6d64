package state

import (
	"maps"
	"slices"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/zerokeeper/zero/proxy/mysql/internal/backend"
	"github.com/zerokeeper/zero/proxy/mysql/internal/defaults"
	"github.com/zerokeeper/zero/proxy/mysql/internal/prepared"
	"github.com/zerokeeper/zero/proxy/mysql/packet"
	"github.com/zerokeeper/zero/proxy/mysql/sqltext"
)

// Config holds the limits of a State.
type Config struct {
	MaxBytes      int           // of the recorded statements
	SetupTimeout  time.Duration // for setting a connection up, or giving it back
	ReadTimeout   time.Duration // for a query of the proxy's own
	AnswerTimeout time.Duration // for a statement of the client's
	Log           hclog.Logger
}

// State is the state of one session.
type State struct {
	// Prepared holds the statements of COM_STMT_PREPARE. Those of the SQL statement PREPARE are among the records.
	Prepared prepared.Set
	// Defaults, once set, makes the session keep the global settings of its login on all later connections.
	Defaults *defaults.Catalog
	// Unpins allows Inspector.Unpin.
	Unpins bool

	cfg   Config
	group string // the host group's name, for errors
	db    string // the current database; "" is none

	collation uint16 // of the login, or of the latest COM_CHANGE_USER

	status    uint16     // the lastingFlags of the latest answer
	start     startFlags // the flags before the first statement
	connected bool       // the session has had a server connection since its login, or since Reset

	rowCount    int64 // ROW_COUNT() after the latest answer
	changedRows bool  // ROW_COUNT() is positive
	warned      bool  // on MySQL, the latest statement has left warnings, which any query of the proxy's would clear

	resettable
}

// resettable is the part of a State that COM_RESET_CONNECTION clears.
type resettable struct {
	// What a replay repeats.
	records      map[string]record // by variable or other key
	seq          uint64            // grows with each change of records
	bytes        int               // the size of records
	hasVariables bool              // records has a user variable
	once         map[string]string // SETs for the next transaction or statement only
	lastInsertID uint64
	wasReset     bool // by COM_RESET_CONNECTION, which undoes init_connect
	login        loginDefaults

	// What only the server knows.
	unread        []string // variables that were assigned an expression, and that readBack has still to read
	unverified    bool     // LAST_INSERT_ID() or a user variable may differ from its record; see Verify
	unchecked     bool     // a write has run since the user variables were compared, and its trigger may have assigned one
	unseen        string   // names the routine or statement that may have changed the session invisibly
	changedUnseen bool     // on MySQL, that routine or statement has changed the session, or ran without the tracker
	reportDue     bool     // MySQL may still report a change by an earlier statement
	scopeUnknown  bool     // sql_mode or a character set may differ from the records
	clockUnknown  bool     // that routine or statement may have set timestamp without a report; valid with unseen
	after         afterRoutines
	logBin        logBin

	// What no statement can set on another connection.
	left        leftovers
	found       foundRows
	caller      caller
	warnings    warningCount
	savedCounts []string // FOUND_ROWS() and ROW_COUNT() of the latest statement, if that ran on another connection
	lastGTID    string   // @@last_gtid of the connections that went back to the pool
	profiled    bool     // the connection may have profiles or optimizer traces

	// What prevents a move.
	tempTables      map[string]bool
	hidden          hiddenTables
	userLocks       map[string]int // GET_LOCK by name; "" for names that are not literals
	locks           namedLocks
	computed        map[string]string  // by name: why a PREPAREd statement cannot be replayed
	nextTransaction bool               // a routine's SET TRANSACTION is pending
	pins            map[string]pinKind // further reasons by their text, which last until a reset

	// What the status flags omit or get wrong.
	tableLocks bool         // LOCK TABLES
	globalLock bool         // FLUSH TABLES WITH READ LOCK
	savepoint  bool         // a SAVEPOINT has begun a transaction that the server's flag does not show yet
	xa         bool         // an XA transaction, which after a deadlock refuses writes without the flag
	falseModes uint16       // the status flags that contradict sql_mode
	quotes     sqltext.Mode // what the recorded sql_mode and character set say about quotes
}

// New returns the state of a session that has not logged in.
func New(cfg Config) State { return State{cfg: cfg} }

// RecordLogin records the database and the collation of a login or a COM_CHANGE_USER.
func (s *State) RecordLogin(database string, collation uint16) {
	s.db, s.collation = database, collation
}

// Reset clears everything except the current database, as COM_CHANGE_USER does. The session has no server connection.
func (s *State) Reset() {
	s.resettable, s.connected = resettable{}, false
	s.Prepared.Clear()
}

// RecordReset records a COM_RESET_CONNECTION, which keeps the current database and the role. b has run that command. If b is
// nil, the session's next connection runs it.
func (s *State) RecordReset(b *backend.Conn) error {
	role := s.records["role"].text
	s.Reset()
	s.wasReset = true
	if role != "" {
		s.keep("role", role)
	}
	if b == nil {
		return nil
	}
	s.connected = true
	b.Tracking, b.Values, b.Stmts = backend.Tracking{}, nil, nil
	if b.MySQL8 {
		if err := b.MendAutocommitFlag(); err != nil {
			return err
		}
		s.status = b.Status
	}
	s.start = startFlags{flags: s.status & backend.SessionFlags, told: s.start.told}
	return s.Restorer(b).restoreDefaults() // a reset takes the current globals
}

// Attach records that the session now uses b, which Restore has set up. The first connection decides the status flags.
func (s *State) Attach(b *backend.Conn) {
	if !s.connected {
		s.connected, s.status = true, b.Status
		s.start = startFlags{flags: b.Status, told: s.start.told}
	}
	s.falseModes = (s.status ^ b.Status) & backend.ModeFlags
}

// Connected reports whether the session has had a server connection since its login, or since Reset.
func (s *State) Connected() bool { return s.connected }

// Detach records that the session has left its connection. That ends any transaction, and loses all values that were not read.
func (s *State) Detach() {
	s.status &^= transactionFlags
	s.savepoint, s.xa = false, false
	if s.left.onServer&sqltext.LeftGTID != 0 {
		s.lastGTID = "" // a later one was not read
	}
	if s.pendingTransaction() == nil {
		s.unread = slices.DeleteFunc(s.unread, func(key string) bool { return key == watchedKey })
	}
	s.unread = slices.DeleteFunc(s.unread, func(key string) bool { return slices.Contains(s.login.retaken, key) })
	s.hidden.own, s.caller.whyPinned = 0, notKept
	s.left.lose(s.left.onServer)
	s.found.onServer = false
	s.unverified, s.unchecked, s.changedRows, s.reportDue = false, false, false, false
	if len(s.unread) > 0 {
		s.addPin(unreadValuePin(s.unread[0], "could not be read before its server was gone"))
		s.unread = nil
	}
}

// Unmovable is the text of Obstacle, or "".
func (s *State) Unmovable() string { return s.Obstacle().Text }

// Obstacle returns why the session cannot move to another connection.
func (s *State) Obstacle() Pin {
	if pin := s.Pin(); pin.Text != "" {
		return pin
	}
	return Pin{Text: s.Prepared.Unmovable()}
}

// PinReason is the text of Pin, or "".
func (s *State) PinReason() string { return s.Pin().Text }

// Pin is Obstacle without the look at each prepared statement. It is cheap enough to call for every query.
func (s *State) Pin() Pin {
	switch {
	case len(s.tempTables) > 0:
		return Pin{Text: "it has temporary tables"}
	case s.hidden.reason.Text != "":
		return s.hidden.reason
	case len(s.userLocks) > 0:
		return Pin{Text: "it holds a lock of GET_LOCK"}
	case s.tableLocks || s.globalLock:
		return Pin{Text: "it has locked tables"}
	case s.nextTransaction:
		return Pin{Text: "a routine has run SET TRANSACTION for its next transaction"}
	}
	for _, reason := range s.computed { // all are the same
		return Pin{Text: reason}
	}
	if s.unseen != "" {
		return s.hiddenCodePin("whose effects on the session are not seen")
	}
	if len(s.pins) > 0 {
		text := slices.Min(slices.Collect(maps.Keys(s.pins))) // the same reason every time
		return Pin{text, s.pins[text]}
	}
	return Pin{}
}

// ErrUnmovable ends a session that has state which cannot be carried to another server.
func ErrUnmovable(group, reason string) *packet.Error {
	return packet.Errorf(packet.CodeConnectionKilled, packet.StateConnectionFailure,
		"Connection was closed: host group [%s] needs another server connection, to which this session cannot be moved: %s; connect again", group, reason)
}
