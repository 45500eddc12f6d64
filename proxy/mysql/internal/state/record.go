package state

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/zerokeeper/zero/proxy/mysql/internal/prepared"
	"github.com/zerokeeper/zero/proxy/mysql/packet"
	"github.com/zerokeeper/zero/proxy/mysql/sqltext"
)

// record is one statement to replay, and its position.
type record struct {
	text  string
	seq   uint64
	scope prepared.Scope // of a PREPARE, or of an assignment that needs it

	collation string // of a number that was read from MySQL; see assignsNumber
	doubted   bool   // see doubtCollation
}

// size is what a record counts against the limit.
func (r record) size(key string) int {
	n := len(key) + len(r.text)
	for _, text := range r.scope.Settings {
		n += len(text)
	}
	return n
}

func (r record) compare(other record) int { return cmp.Compare(r.seq, other.seq) }

const insertIDKey = "last_insert_id"

const tooMuchState = "it has set more session state than the proxy records"

// keep records the statement that sets key. A later record replaces the earlier one and moves to
// the end, so the last assignment also wins on replay.
func (s *State) keep(key, text string) {
	s.quotes = s.quotes.After(key, text)
	s.forget(key)
	r := record{text: text, seq: s.seq + 1}
	if strings.HasPrefix(key, "prepare ") {
		r.scope = s.Scope()
	} else if key == useKey || needsItsScope(key, text) || assignsNumber(key, text) {
		r.scope.Settings = s.Scope().Settings
	}
	if s.bytes+r.size(key) > s.cfg.MaxBytes {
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

func (s *State) forget(key string) {
	if old, ok := s.records[key]; ok {
		s.bytes -= old.size(key)
		delete(s.records, key)
		s.seq++ // see SettingsVersion
	}
}

// ForgetRecords drops all recorded statements. It is the negative control of the tests that compare a moved session with a
// direct connection: they must notice the damage.
func (s *State) ForgetRecords() {
	for key := range s.records {
		s.forget(key)
	}
}

func (s *State) setInsertID(id uint64) {
	s.forget(insertIDKey)
	s.left.recorded(sqltext.LeftInsertID | sqltext.LeftReportedID)
	s.lastInsertID = id
}

// applyEffects records a statement's effects on the session.
func (rec Recorder) applyEffects(x *Statement, effects []sqltext.Effect) {
	s := rec.state
	for i, e := range effects {
		for _, key := range rec.unreplayable(x, e, effects[:i]) {
			if !slices.Contains(x.captures, key) {
				x.captures = append(x.captures, key)
			}
		}
		switch e.Kind {
		case sqltext.EffXAStart, sqltext.EffXAFinish:
			s.xa = s.status&packet.StatusInTrans != 0
		case sqltext.EffSavepoint:
			s.savepoint = s.status&(packet.StatusInTrans|packet.StatusAutocommit) == 0
		case sqltext.EffSet, sqltext.EffCapture:
			s.overridePending(e.Key)
			if s.login.note(e) {
				x.captures = append(x.captures, e.Key)
			}
			s.profiled = s.profiled || startsProfiles(e)
			if setsMode(e) {
				s.falseModes = 0
			}
		default: // apply records the others
		}
		if e.Kind == sqltext.EffCapture {
			x.captures = append(x.captures, e.Key)
			continue
		}
		s.apply(e)
		if rec.conn.MySQL8 && e.Kind == sqltext.EffSet && assignsNumber(e.Key, e.Text) && rec.parsedInOtherScope(x, effects[:i]) {
			s.doubtCollation(e.Key)
		}
	}
}

// apply records a statement's effect.
func (s *State) apply(e sqltext.Effect) {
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
		if s.tableLocks { // UNLOCK TABLES then commits
			s.noteEnd()
		}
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
	case sqltext.EffSavepoint, sqltext.EffXAStart, sqltext.EffXAFinish: // the caller reads these from the status flags
	}
}

// table completes the key of a table with the current database.
func (s *State) table(key string) string {
	if strings.HasPrefix(key, ".") {
		return sqltext.LowerASCII([]byte(s.db)) + key
	}
	return key
}

// countPrepared counts the recorded PREPARE statements.
func (s *State) countPrepared() (n int) {
	for key := range s.records {
		if strings.HasPrefix(key, "prepare ") {
			n++
		}
	}
	return n
}

func hasEffect(info *sqltext.Analysis, match func(sqltext.Effect) bool) bool {
	return slices.ContainsFunc(info.Effects, func(effects []sqltext.Effect) bool { return slices.ContainsFunc(effects, match) })
}

// WriteTimeout returns the net_write_timeout that the client has set, or 0.
func (s *State) WriteTimeout() time.Duration {
	if r, set := s.records["net_write_timeout"]; set {
		_, value, _ := strings.Cut(r.text, "=")
		if seconds, err := strconv.ParseUint(value, 10, 64); err == nil {
			const year = 365 * 24 * 3600 // the servers' own limit
			return time.Duration(min(seconds, year)) * time.Second
		}
	}
	return 0
}
