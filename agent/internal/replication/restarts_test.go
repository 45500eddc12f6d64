package replication

import (
	"testing"

	"github.com/zerokeeper/zero/agent/internal/health"
	"github.com/zerokeeper/zero/agent/mysql"
)

// R29: two processes that start within one second have the same start time. The second must not inherit the verdict of the first.
func TestTwoStartsInOneSecond(t *testing.T) {
	const older, current = 400, 600 // the ends of the redo log
	for _, starts := range [][2]uint64{{older, current}, {current, older}} {
		state := mysql.State{Reachable: true, ReadOnly: true, GTIDBinlogPos: "0-7-5", Started: 1000, RedoCurrent: starts[0]}
		r := newScene(state).follower(t, fakeDatabase{}).Restarts
		r.redo = Redo{Flushed: 500, Position: "0-7-5"}
		r.Look(t.Context(), state)
		if got := r.start.Report(health.Status{State: state}); !got.Unread && !got.Rewound {
			t.Errorf("%v: the keepers could admit a process in its first second: %+v", starts, got)
		}
		state.Uptime, state.RedoCurrent = 1, starts[1]
		r.Look(t.Context(), state)
		if got := r.start.Report(health.Status{State: state}); got.Unread || got.Rewound != (starts[1] == older) {
			t.Errorf("%v: the second process is reported as %+v", starts, got)
		}
	}
}
