package state

import (
	"maps"
	"slices"
	"strconv"

	"github.com/zerokeeper/zero/proxy/mysql/internal/prepared"
	"github.com/zerokeeper/zero/proxy/mysql/sqltext"
)

// Snapshot is a session's state at one moment, without its prepared statements. Later statements leave it unchanged.
type Snapshot struct{ state State }

// TakeSnapshot copies s.
func TakeSnapshot(s *State) Snapshot {
	c := *s
	c.Prepared = prepared.Set{}
	c.records, c.once, c.computed = maps.Clone(s.records), maps.Clone(s.once), maps.Clone(s.computed)
	c.tempTables, c.userLocks, c.pins = maps.Clone(s.tempTables), maps.Clone(s.userLocks), maps.Clone(s.pins)
	c.unread, c.savedCounts, c.locks.names = slices.Clone(s.unread), slices.Clone(s.savedCounts), slices.Clone(s.locks.names)
	c.login.retaken, c.logBin.called = slices.Clone(s.login.retaken), slices.Clone(s.logBin.called)
	return Snapshot{c}
}

// Database returns the database that was selected.
func (snap *Snapshot) Database() string { return snap.state.Database() }

// Revert takes a session without a connection back to the snapshot, which stays usable.
func (snap *Snapshot) Revert(s *State) {
	seq := s.seq
	*s = TakeSnapshot(&snap.state).state
	s.seq = max(s.seq, seq) + 1 // a SettingsVersion must not come back with other settings
	PinUnchecked(s)
	s.Detach()
}

// Reopening returns the statement that begins a transaction with the access mode of the open one.
func (s *State) Reopening() string {
	if s.status&statusReadOnlyTransaction != 0 {
		return "START TRANSACTION READ ONLY"
	}
	return "START TRANSACTION READ WRITE"
}

// SetsInsertID reports whether the client's own SET insert_id is pending.
func (s *State) SetsInsertID() bool { return s.once[nextInsertID] != "" }

// UsedInsertID asks whether the latest statement has used up a SET insert_id. On MySQL that overwrites its counts and warnings.
func (in Inspector) UsedInsertID() (bool, error) {
	if !VerifiesUnnoticed(in.conn) {
		in.state.left.lose(sqltext.LeftCounts | sqltext.LeftWarnings)
	}
	return in.isTrue("@@insert_id=0")
}

// ChecksUniqueKeys asks whether unique_checks is on. Like UsedInsertID, that overwrites MySQL's counts and warnings.
func (in Inspector) ChecksUniqueKeys() (bool, error) {
	if err := in.state.fetchReport(in.conn); err != nil {
		return false, err
	}
	if !VerifiesUnnoticed(in.conn) {
		in.state.left.lose(sqltext.LeftCounts | sqltext.LeftWarnings)
	}
	return in.isTrue("@@unique_checks=1")
}

// Generated asks whether id is LAST_INSERT_ID(), which an id that a statement or its trigger has supplied is not.
func (in Inspector) Generated(id uint64) (bool, error) {
	if !VerifiesUnnoticed(in.conn) {
		in.state.left.lose(sqltext.LeftCounts | sqltext.LeftWarnings)
	}
	return in.isTrue("@@last_insert_id=" + strconv.FormatUint(id, 10))
}

// IDIncrement asks for auto_increment_increment. That overwrites the counts and warnings.
func (in Inspector) IDIncrement() (uint64, error) {
	if err := in.state.fetchReport(in.conn); err != nil {
		return 0, err
	}
	in.state.left.lose(sqltext.LeftCounts | sqltext.LeftWarnings)
	values, err := in.conn.SelectValues([]string{"@@auto_increment_increment"}, in.questionTimeout())
	if err != nil {
		return 0, err
	}
	return values[0], nil
}

// VariablesInDoubt reports whether a trigger may have changed a user variable since its record. Detach forgets that.
func (s *State) VariablesInDoubt() bool { return s.unchecked }

// RecordRollback records that the client knows of the end of its lost transaction.
func (s *State) RecordRollback() { s.noteEnd() }

// ForceInsertID sets the next id that the server generates. The caller closes the connection unless UsedInsertID reports true.
func (rs Restorer) ForceInsertID(id uint64) error {
	if err := rs.state.fetchReport(rs.conn); err != nil {
		return err
	}
	return rs.conn.Exec("SET insert_id="+strconv.FormatUint(id, 10), rs.state.cfg.ReadTimeout)
}
