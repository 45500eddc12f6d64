package mysql

import (
	"cmp"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/zerokeeper/zero/proxy/gate"
	"github.com/zerokeeper/zero/proxy/mysql/sqltext"
)

// sessionState records the state to restore on a new connection, and the state that prevents a
// move.
type sessionState struct {
	db      string
	records map[string]record // by variable or other key
	seq     uint64
	bytes   int
	limit   int // of bytes

	forReads *replicaSettings // as last computed
	lastRead lastRead

	once         map[string]string // SETs for the next transaction or statement only
	lastInsertID uint64
	left         leftovers

	tempTables map[string]bool
	userLocks  map[string]int  // GET_LOCK by name; "" for names that are not literals
	pins       map[string]bool // further reasons why the session cannot be moved
	unseen     string          // the routine or statement that may have changed the session invisibly

	changedUnseen bool // on MySQL, the routine or statement of unseen has changed the session, or ran without the tracker
	reportDue     bool // MySQL may still report a change by an earlier statement

	hasVariables    bool // records has a user variable
	scopeUnknown    bool // sql_mode or a character set may differ from the records
	wasReset        bool // by COM_RESET_CONNECTION
	nextTransaction bool // a routine's SET TRANSACTION is pending

	locks      namedLocks
	hidden     hiddenTables
	found      foundRows
	computed   map[string]string // by name: why a PREPAREd statement cannot be replayed
	lastTicket *gate.Ticket      // see gate.Need

	tableLocks bool // LOCK TABLES
	globalLock bool // FLUSH TABLES WITH READ LOCK
	savepoint  bool // a SAVEPOINT has begun a transaction that the server's flag does not show yet
	xa         bool // an XA transaction, which after a deadlock refuses writes without the flag
	profiled   bool // the connection may have profiles or optimizer traces

	falseModes uint16 // the status flags that contradict sql_mode
	lastGTID   string // @@last_gtid of the connections that went back to the pool
}

// record is one statement to replay, and its position.
type record struct {
	text  string
	seq   uint64
	scope scope // of a PREPARE, or of an assignment that needs it
}

// size is what a record counts against the limit.
func (r record) size(key string) int {
	n := len(key) + len(r.text)
	for _, text := range r.scope.settings {
		n += len(text)
	}
	return n
}

func (r record) compare(other record) int { return cmp.Compare(r.seq, other.seq) }

const insertIDKey = "last_insert_id"

const tooMuchState = "it has set more session state than the proxy records"

// reset clears everything except the current database.
func (s *sessionState) reset() { *s = sessionState{db: s.db, limit: s.limit} }

// afterReset records a COM_RESET_CONNECTION, which leaves a server's role alone.
func (s *sessionState) afterReset(role record) {
	s.wasReset = true
	if role.text != "" {
		s.keep("role", role.text)
	}
}

// keep records the statement that sets key. A later record replaces the earlier one and moves to
// the end, so the last assignment also wins on replay.
func (s *sessionState) keep(key, text string) {
	s.forget(key)
	r := record{text: text, seq: s.seq + 1}
	if strings.HasPrefix(key, "prepare ") {
		r.scope = s.scope()
	} else if key == useKey || needsItsScope(key, text) {
		r.scope.settings = s.scope().settings
	}
	if s.bytes+r.size(key) > s.limit {
		s.pin(tooMuchState)
		return
	}
	if s.records == nil {
		s.records = make(map[string]record)
	}
	s.seq++
	s.hasVariables = s.hasVariables || key[0] == '@'
	s.bytes += r.size(key)
	s.records[key] = r
}

func (s *sessionState) forget(key string) {
	if old, ok := s.records[key]; ok {
		s.bytes -= old.size(key)
		delete(s.records, key)
		s.seq++ // see settingsVersion
	}
}

func (s *sessionState) setInsertID(id uint64) {
	s.forget(insertIDKey)
	s.left.recorded(sqltext.LeftInsertID | sqltext.LeftReportedID)
	s.lastInsertID = id
}

func (s *sessionState) pin(reason string) {
	if s.pins == nil {
		s.pins = make(map[string]bool)
	}
	s.pins[reason] = true
}

// apply records a statement's effect.
func (s *sessionState) apply(e sqltext.Effect) {
	switch e.Kind {
	case sqltext.EffSet:
		s.keep(e.Key, e.Text)
	case sqltext.EffOneShot:
		if s.once == nil {
			s.once = make(map[string]string)
		}
		s.once[e.Key] = e.Text
	case sqltext.EffUse:
		s.setDatabase(e.Key)
		s.forget("character_set_database") // USE sets both
		s.forget("collation_database")
	case sqltext.EffDropDatabase:
		if e.Key == s.db { // see unreplayable for another case of letters
			s.setDatabase("")
		}
	case sqltext.EffTempTable:
		if s.tempTables == nil {
			s.tempTables = make(map[string]bool)
		}
		s.tempTables[s.table(e.Key)] = true
	case sqltext.EffDropTable:
		delete(s.tempTables, s.table(e.Key))
	case sqltext.EffRenameTable:
		if len(s.tempTables) > 0 {
			s.pin("it has renamed a table while it had temporary tables")
		}
	case sqltext.EffUserLock:
		if s.userLocks == nil {
			s.userLocks = make(map[string]int)
		}
		s.userLocks[e.Key]++
	case sqltext.EffUserUnlock:
		switch n := s.userLocks[e.Key]; {
		case n > 1:
			s.userLocks[e.Key] = n - 1
		default:
			delete(s.userLocks, e.Key)
		}
	case sqltext.EffUserUnlockAll:
		s.userLocks = nil
	case sqltext.EffTableLocks:
		s.tableLocks = true
	case sqltext.EffGlobalLock:
		s.globalLock = true
	case sqltext.EffTableUnlock:
		s.tableLocks, s.globalLock = false, false
	case sqltext.EffPrepare:
		delete(s.computed, e.Key)
		s.keep("prepare "+e.Key, e.Text)
	case sqltext.EffDeallocate:
		delete(s.computed, e.Key)
		s.forget("prepare " + e.Key)
	case sqltext.EffPin:
		if e.Key == "" || len(s.computed) >= maxCaptured {
			s.pin(e.Text)
			return
		}
		if s.computed == nil {
			s.computed = make(map[string]string)
		}
		s.computed[e.Key] = e.Text
		s.forget("prepare " + e.Key)
	case sqltext.EffLastInsertID:
		if id, err := strconv.ParseUint(e.Text, 10, 64); err == nil {
			s.setInsertID(id)
		}
	case sqltext.EffCapture: // its value comes from the server: see capture
	}
}

// table completes the key of a table with the current database.
func (s *sessionState) table(key string) string {
	if strings.HasPrefix(key, ".") {
		return sqltext.LowerASCII([]byte(s.db)) + key
	}
	return key
}

// unmovable returns the reason why the session cannot move to another connection, or "".
func (s *sessionState) unmovable() string {
	switch {
	case len(s.tempTables) > 0:
		return "it has temporary tables"
	case s.hidden.reason != "":
		return s.hidden.reason
	case len(s.userLocks) > 0:
		return "it holds a lock of GET_LOCK"
	case s.tableLocks || s.globalLock:
		return "it has locked tables"
	case s.nextTransaction:
		return "a routine has run SET TRANSACTION for its next transaction"
	}
	for _, reason := range s.computed { // all are the same
		return reason
	}
	if s.unseen != "" {
		return "it has run " + s.unseen + ", whose effects on the session are not seen"
	}
	if len(s.pins) > 0 {
		return slices.Min(slices.Collect(maps.Keys(s.pins))) // the same reason every time
	}
	return ""
}

// replay returns the statements that give a new connection the session's state, in order.
func (s *sessionState) replay() []string {
	keys := slices.SortedFunc(maps.Keys(s.records), func(a, b string) int { return s.records[a].compare(s.records[b]) })
	texts := make([]string, 0, len(keys)+2)
	var inForce []string // the settings of a scope that have run
	for _, key := range keys {
		r := s.records[key]
		if isScopeKey(key) {
			inForce = append(slices.Clip(inForce), r.text)
		} else if r.scope.settings != nil && !slices.Equal(r.scope.settings, inForce) {
			// Later records override the settings of a scope, as they did in the session.
			texts, inForce = append(texts, r.scope.settings...), r.scope.settings
		}
		there, back := r.scope.visit(s.db)
		if r.scope.db != "" && r.seq < s.records[useKey].seq { // no database is selected yet, and that USE leads back
			there, back = []string{"USE " + sqltext.QuoteName(r.scope.db)}, nil
		}
		texts = append(texts, slices.Concat(there, []string{r.text}, back)...)
	}
	if s.lastInsertID != 0 {
		texts = append(texts, "SET last_insert_id="+strconv.FormatUint(s.lastInsertID, 10))
	}
	for _, key := range slices.Sorted(maps.Keys(s.once)) {
		texts = append(texts, s.once[key])
	}
	return texts
}
