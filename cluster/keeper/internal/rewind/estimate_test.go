package rewind

import (
	"strings"
	"testing"
	"time"

	"github.com/zerokeeper/zero/fsm"
)

func TestClosedFor(t *testing.T) {
	const size = 100 << 30
	task := func(kind, state string, bytes int64, took time.Duration) *fsm.Task {
		return &fsm.Task{Key: fsm.TaskKey{Kind: kind}, Ended: int64(took), Outcome: fsm.Outcome{State: state, Bytes: bytes}}
	}
	tasks := []*fsm.Task{
		task(fsm.TaskClone, fsm.TaskFailed, size, time.Second), task(fsm.TaskClone, fsm.TaskDone, 1<<20, time.Minute), task(fsm.TaskBackup, fsm.TaskDone, size, 0),
		task(fsm.TaskBackup, fsm.TaskDone, size, 400*time.Second), task(fsm.TaskClone, fsm.TaskDone, size/2, 100*time.Second),
	}
	for _, c := range []struct {
		known    int
		rebuilds bool
		want     time.Duration
		basis    string
	}{
		{5, false, 0, "restart"}, {3, true, 1024 * time.Second, "assumed too"},
		{4, true, 400 * time.Second, "measured in the backup"}, {5, true, 200 * time.Second, "512.0 MiB/s, as measured in the clone"},
	} {
		if got, basis := closedFor(tasks[:c.known], size, c.rebuilds); got != assumedSwap+c.want || !strings.Contains(basis, c.basis) {
			t.Errorf("%+v: %s from %s", c, got, basis)
		}
	}
}
