package state

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/zerokeeper/zero/proxy/mysql/internal/backend"
	"github.com/zerokeeper/zero/proxy/mysql/internal/defaults"
	"github.com/zerokeeper/zero/proxy/mysql/internal/prepared"
	"github.com/zerokeeper/zero/proxy/mysql/sqltext"
)

// A plain read on a replica needs only the session's settings. It uses neither user variables nor the statements of PREPARE.

// ReadsNeedPrimary reports whether a plain read may depend on the session's own connection, or would change it. A read
// clears the warnings, and uses up a SET TRANSACTION. See also Settings.NeedPrimary.
func (s *State) ReadsNeedPrimary() bool {
	return s.recordsIncomplete() || s.Bound() || len(s.once) > 0 || s.Has(sqltext.LeftWarnings) || s.PinReason() != ""
}

// recordsIncomplete reports whether the records may give a replica other settings or status flags than the session has.
func (s *State) recordsIncomplete() bool {
	return !s.connected || len(s.unread) > 0 || s.scopeUnknown || s.reportDue || s.falseModes != 0
}

// Settings are what a connection to a replica needs of a session.
type Settings struct {
	Key          string // equal for sessions that can share a connection
	Scope        prepared.Scope
	NeedPrimary  bool // one of the settings makes reads depend on the session's own connection
	OwnIsolation bool // the session has replaced the server's default isolation level

	texts []string
}

// SettingsVersion changes whenever the Settings may, except that it starts again at a reset.
type SettingsVersion struct {
	seq          uint64
	db           string
	start, flags uint16
	defaults     defaults.Values
}

// SettingsVersion lets a caller keep the Settings from one read to the next.
func (s *State) SettingsVersion() SettingsVersion {
	return SettingsVersion{s.seq, s.db, s.start.flags & backend.ModeFlags, s.status & backend.ModeFlags, s.login.values}
}

// Settings computes the session's settings.
func (s *State) Settings() Settings {
	set := Settings{Scope: s.Scope(), NeedPrimary: sqltext.SystemSchema(s.db), OwnIsolation: setsIsolation(s)}
	if use, ok := s.records[useKey]; ok && !slices.Equal(use.scope.Settings, set.Scope.Settings) {
		set.NeedPrimary = true // a replica gets only the latest character set
	}
	var records []record
	for key, r := range s.records {
		if key[0] != '@' && key != insertIDKey && !strings.HasPrefix(key, "prepare ") {
			records, set.NeedPrimary = append(records, r), set.NeedPrimary || bindsReads(key, r.text)
		}
	}
	slices.SortFunc(records, record.compare)
	for _, r := range records {
		set.texts = append(set.texts, r.text)
	}
	v := s.SettingsVersion()
	set.Key = fmt.Sprintf("%t %q %d %d %q %s", s.wasReset, s.db, v.start, v.flags, set.texts, v.defaults.For(defaults.Replica))
	return set
}

// bindsReads reports whether a recorded SET makes reads depend on the session's own connection.
func bindsReads(key, text string) bool {
	switch key {
	case "rand_seed1", "rand_seed2": // each RAND() changes the connection
		return true
	case "profiling", "optimizer_trace", "sql_auto_is_null", "session_track_transaction_info":
		value := strings.ToUpper(strings.Trim(text[strings.IndexByte(text, '=')+1:], "'"))
		return value != "0" && value != "OFF"
	}
	return false
}

// ReplicaSetUp gives a new connection to a replica the session's settings. It also makes the connection read-only, so that no
// hidden write succeeds: neither after a promotion, nor for an account that bypasses read_only.
type ReplicaSetUp struct {
	state *State
	set   Settings

	sent    bool   // with the login's batch
	refused bool   // one of those statements
	atLogin uint16 // the flags before them
}

// NewReplicaSetUp returns the set-up of one connection.
func NewReplicaSetUp(s *State, set Settings) *ReplicaSetUp { return &ReplicaSetUp{state: s, set: set} }

func (u *ReplicaSetUp) statements(b *backend.Conn) []string {
	texts := slices.Concat(u.set.texts, []string{setAutocommit(true), "SET SESSION TRANSACTION READ ONLY"})
	// The primary runs a read again that has waited in vain, because the table may be locked only here.
	texts = append(texts, "SET SESSION lock_wait_timeout=1")
	if b.MariaDB { // the cache can keep an old result after the position has passed a commit
		texts = append(texts, "SET SESSION query_cache_type=OFF")
	}
	return texts
}

// dependsOnScope reports whether sql_mode or the character set may decide where a text's strings end, or what they hold.
func dependsOnScope(text string) bool {
	return strings.ContainsFunc(text, func(r rune) bool { return r == '\\' || r == '"' || r >= utf8.RuneSelf })
}

// Begin adds the settings to the login's batch, presuming that the replica has the defaults of the session's login. It reports
// false if they must wait for that answer.
func (u *ReplicaSetUp) Begin(batch *backend.Batch) bool {
	s := u.state
	if s.wasReset || s.login.values.Known() && !s.Defaults.Ask(batch) || slices.ContainsFunc(u.set.texts, dependsOnScope) {
		return false
	}
	u.sent = true
	batch.Status(&u.atLogin)
	for _, text := range u.statements(batch.Conn) {
		batch.Exec(text, func(refusal error) error {
			u.refused = u.refused || refusal != nil // Finish tries again, and reports it
			return nil
		})
	}
	return true
}

// Finish follows the login's batch. presumed reports that it had nothing to correct, so that later answers of that batch hold.
func (u *ReplicaSetUp) Finish(b *backend.Conn) (presumed bool, _ error) {
	s, rs := u.state, u.state.Restorer(b)
	if err := b.ReadWithin(s.cfg.SetupTimeout); err != nil {
		return false, err
	}
	written := b.Written
	if err := rs.readFlags(); err != nil {
		return false, err
	}
	if err := rs.setDefaults(defaults.Replica, nil); err != nil {
		return false, err
	}
	sameDefaults := b.Written == written
	presumed = u.sent && !u.refused && sameDefaults && (u.atLogin^s.start.flags)&backend.ModeFlags == 0
	if !presumed { // the settings are assignments of literals, so they can run again
		mask := backend.ModeFlags
		if _, own := s.records["sql_mode"]; own && u.sent { // that mode is in force, and may imply a flag
			mask = 0
		}
		if err := rs.setFlags(mask, s.start.flags); err != nil {
			return false, err
		}
		if _, err := b.RunAll(u.statements(b)); err != nil {
			return false, err
		}
	}
	if (b.Status^rs.state.status)&backend.ModeFlags != 0 {
		return false, fmt.Errorf("%w: the replica reads quotes otherwise than the primary", backend.ErrUnsupported)
	}
	return presumed, nil
}

// Checkpoint holds what the answer to a plain read can change in a State.
type Checkpoint struct {
	status                     uint16
	changedRows, changedUnseen bool
}

// BeforeRead returns the checkpoint for UndoRead. ReadsNeedPrimary must be false.
func (s *State) BeforeRead() Checkpoint { return Checkpoint{s.status, s.changedRows, s.changedUnseen} }

// UndoRead forgets a replica's answer that the primary replaces. What the replica has reported concerns its own connection.
func (s *State) UndoRead(c Checkpoint) {
	s.status, s.changedRows, s.changedUnseen = c.status, c.changedRows, c.changedUnseen
	s.unseen, s.scopeUnknown, s.falseModes = "", false, 0 // as ReadsNeedPrimary has found them
}

// RecordReplicaRead records that a replica has served a read, so the counts and warnings of earlier statements no longer matter.
func (s *State) RecordReplicaRead(x *Statement) {
	s.warnings.note(x)
	s.found, s.savedCounts, s.warned, s.caller.whyPinned = foundBy(x), nil, false, notKept
	s.left.recorded(sqltext.LeftCounts | sqltext.LeftWarnings)
}

// SaveReadCounts keeps the counts of a replica's read for RestoreCounts.
func (s *State) SaveReadCounts(rows uint64) {
	s.savedCounts = []string{strconv.FormatUint(rows, 10), "-1"}
}

// RecordRepeatedRead records that x has reproduced on the connection the counts and warnings of a replica's read. If exact is set, rows is
// its FOUND_ROWS().
func (rec Recorder) RecordRepeatedRead(x *Statement, rows uint64, exact bool) {
	rec.state.left.made(sqltext.LeftCounts)
	rec.noteLeftovers(x)
	rec.state.found = foundRows{defined: true, fromLatest: true, n: rows, cached: exact}
	rec.state.found.putOn(rec.conn)
}

// LoseReplicaRead records that the counts and warnings of a replica's read could not be reproduced.
func (s *State) LoseReplicaRead() { s.left.lost |= sqltext.LeftCounts | sqltext.LeftWarnings }
