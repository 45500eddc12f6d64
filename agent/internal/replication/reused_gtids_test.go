package replication

import (
	"testing"

	"github.com/zerokeeper/zero/agent/mysql"
)

// R29: an old primary whose unsynced binary log lost its end may still have those rows, and must not apply them again.
func TestUnsyncedLogIsNotTrusted(t *testing.T) {
	for synced, want := range map[bool]string{true: "0-7-9", false: "0-7-0"} {
		state := mysql.State{Reachable: true, ReadOnly: true, ServerID: 7, GTIDBinlogState: "0-7-5", Started: 1000, RedoCurrent: 600}
		f := newScene(state).follower(t, fakeDatabase{source: "0-7-9"})
		f.Restarts.redo = Redo{Flushed: 500, Position: "0-7-4", Unsynced: !synced}
		f.Restarts.Look(t.Context(), state)
		if got, err := f.sourceState(t.Context(), mysql.Source{}); err != nil || got != want {
			t.Errorf("sync_binlog %v: the source counts as %q, want %q: %v", synced, got, want, err)
		}
	}
}
