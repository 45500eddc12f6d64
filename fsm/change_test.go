package fsm

import (
	"maps"
	"reflect"
	"strings"
	"testing"
)

// copyOf is what somebody has who knows a state by its changes only: rows by table
// and key.
type copyOf map[string]any

func (c copyOf) follow(t *testing.T, changes []Change) {
	t.Helper()
	for _, change := range changes {
		name := ""
		for _, table := range tables {
			if reflect.TypeOf(change.Row) == reflect.TypeOf(table.row()) {
				name = table.name + string(table.key(change.Row))
			}
		}
		if name == "" {
			t.Fatalf("a change of a %T, which no table has", change.Row)
		}
		if change.Deleted {
			delete(c, name)
		} else {
			c[name] = change.Row
		}
	}
}

// rowsOf are the rows of a state, except the machine's own and those of monitoring.
func rowsOf(s *State) copyOf {
	rows := copyOf{}
	for _, table := range tables {
		if table.name == tableMeta || table.name == tableSessions || table.name == tableMortals || table.name == tableTunnelIDs || table.name == tableEvents ||
			strings.HasPrefix(table.name, "monitor ") {
			continue
		}
		s.eachRow(table.name, func(row any) { rows[table.name+string(table.key(row))] = row })
	}
	return rows
}

// TestChangesAreTheWholeDifference: who follows the changes has the state, after
// every command.
func TestChangesAreTheWholeDifference(t *testing.T) {
	m, followed := New(), copyOf{}
	for i, entry := range story(t).log {
		if _, err := m.Apply(uint64(i+1), 3, entry); err != nil {
			t.Fatal(err)
		}
		followed.follow(t, m.State().Changes())
		if want := rowsOf(m.State()); !maps.Equal(followed, want) {
			t.Fatalf("after entry %d who followed has %d rows, the state %d", i+1, len(followed), len(want))
		}
	}
}

func TestRefusedCommandHasNoChanges(t *testing.T) {
	r := newRig(t)
	r.publish(0, group("g1", "a:1", "b:1"))
	r.publish(CodeConfigCheck, group("new", "x:1"), group("g1", "b:1")) // refused after it wrote rows
	if changes := r.m.State().Changes(); len(changes) != 0 {
		t.Errorf("%d changes: %+v", len(changes), changes)
	}
	if result := r.with(Header{Session: "s", Seq: 1}, &PutSection{ID: "i", Compare: true, Version: 7}); result.Code != CodeConflict || len(r.m.State().Changes()) != 0 {
		t.Errorf("refused with %d, and %d changes", result.Code, len(r.m.State().Changes()))
	}
	r.do(0, &PutSection{ID: "i"})
	if changes := r.m.State().Changes(); len(changes) != 1 || changes[0].Deleted || changes[0].Row != r.m.State().Section("i", "") {
		t.Errorf("a write changed %+v", changes)
	}
}
