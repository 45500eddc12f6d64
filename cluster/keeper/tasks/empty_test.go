package tasks

import (
	"testing"
	"time"

	"github.com/zerokeeper/zero/fsm"
)

// R42: an empty server is no donor, and only its failed clones delay the next one.
func TestAutoCloneOfEmptyServers(t *testing.T) {
	empty := func(s *server) { s.Empty = true }
	after := func(state string, ago time.Duration) change {
		return all(on("x", empty), had("x", fsm.TaskClone, state, ago))
	}
	decide(t, func(v view) (string, error) { return v.planAuto("x") }, []decision{
		{"all replicas are empty", on("bcx", empty), "a"},
		{"wiped again", all(after(fsm.TaskDone, 0), after(fsm.TaskFailed, time.Second)), "c"},
		{"just failed", after(fsm.TaskFailed, time.Second), "the next starts"},
		{"failed before", after(fsm.TaskFailed, emptyPause), "c"},
		{"cancelled", after(fsm.TaskCancelled, time.Hour), "the next starts"},
		{"errant soon after its filling", all(had("x", fsm.TaskClone, fsm.TaskDone, 0), func(v *view) { v.tasks[0].By = byFilling }), "c"},
	})
}
