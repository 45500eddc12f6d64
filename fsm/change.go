package fsm

import (
	"strings"
	"sync"
)

// Change is a row that a command wrote or removed. Internal tables, such as client sessions,
// produce no changes.
type Change struct {
	Row     any // *Section, *Proxy, *HostGroup …: shared, do not write to it
	Deleted bool
}

// Changes lists the changes of one log entry, in order. A row that was written twice appears twice.
type Changes struct {
	Index uint64 // of the entry
	Rows  []Change

	once sync.Once
	form any
}

// Form calls build once and returns its result to every caller, so that many readers share one
// conversion.
func (c *Changes) Form(build func(*Changes) any) any {
	c.once.Do(func() { c.form = build(c) })
	return c.form
}

// Changes returns the changes of the last entry. A restored state has none.
func (s *State) Changes() []Change { return s.changes }

// watchable is false for the internal tables, and for those of monitoring, whose imports would displace the changes that
// watchers need.
func watchable(table string) bool {
	switch table {
	case tableSessions, tableMeta, tableMortals, tableTunnelIDs, tableEvents:
		return false
	}
	return !strings.HasPrefix(table, "monitor ")
}

// note records a change for the watchers.
func (t *txn) note(table string, row any, deleted bool) {
	if watchable(table) {
		t.changes = append(t.changes, Change{Row: row, Deleted: deleted})
	}
}
