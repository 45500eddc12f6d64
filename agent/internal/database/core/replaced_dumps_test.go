package core

import (
	"slices"
	"testing"
)

// R28: only a later connection of the same replica explains a dump thread without a registration.
func TestReplacedDumps(t *testing.T) {
	var owners dumpOwners
	for _, step := range []struct {
		name, threads string // a letter is a thread's server_uuid
		registered    string // as server_id 2
		want          []uint64
	}{
		{"a replica", "b", "b", nil},
		{"it has connected twice more", "bbb", "b", []uint64{1, 2}},
		{"its later connections have ended", "b", "", []uint64{0}},
		{"a stranger that does not register", "xxb", "b", nil},
		{"a stranger with the replica's server_id", "xb", "x", nil},
		{"the replica registers again", "bx", "b", nil},
	} {
		var threads []DumpThread
		for i, uuid := range step.threads {
			threads = append(threads, DumpThread{Session: Killed{ID: uint64(i)}, UUID: string(uuid)})
		}
		var registered []Record
		if step.registered != "" {
			registered = []Record{{"Server_id": "2", "Replica_UUID": step.registered}}
		}
		var got []uint64
		for _, d := range owners.replaced(threads, registered) {
			got = append(got, d.Session.ID)
		}
		if !slices.Equal(got, step.want) {
			t.Errorf("%s: threads %v are replaced, want %v", step.name, got, step.want)
		}
	}
}
