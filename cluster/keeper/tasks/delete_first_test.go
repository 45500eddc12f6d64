package tasks

import (
	"context"
	"testing"
	"time"

	"github.com/zerokeeper/zero/cluster/keeper/feature"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
)

// binlogs answers BinlogFetch from a view's heartbeats.
type binlogs struct {
	feature.Agents
	view view
}

func (b binlogs) Order(_ context.Context, address, _ string, _, answer any) error {
	at := b.view.servers[address].Position
	*answer.(*api.Binlog) = api.Binlog{GTIDBinlogPos: at, GTIDBinlogState: at}
	return nil
}

func TestOnlyRedundantDataIsDeletedFirst(t *testing.T) {
	at := func(text string) func(*server) { return func(s *server) { s.Position = text } }
	decide(t, func(v view) (string, error) {
		v.group.Settings.Edition += makesRoomEdition
		f := &Feature{env: &feature.Env{Agents: binlogs{view: v}}}
		return "x", f.redundant(t.Context(), v, "x", v.servers["x"].Position)
	}, []decision{
		{"two others", on("b", dead), "x"},
		{"an older edition", func(v *view) { v.group.Settings.Edition = -1 }, "defaults version"},
		{"still leaving", func(v *view) { v.group.Recorded[0] = fsm.Recorded{Address: "x", State: fsm.ReplicaLeaving} }, "semi-sync set"},
		{"one other", all(on("b", dead), on("c", silent)), "no two other"},
		{"the others have drifted", on("bc", func(s *server) { s.drift = "app.t" }), "no two other"},
		{"the others lag", on("bc", at("0-1-8")), "b is behind"},
		{"more in its relay log", all(on("a", at("0-1-10")), on("x", func(s *server) { s.HighWater = "0-1-10" })), "b is behind"},
		{"errant behind a higher position", on("x", at("0-1-4,0-4-5")), "the primary lacks: 0-4-5"},
		{"unreadable", on("x", at("?")), "cannot be compared"},
		{"delayed", on("x", func(s *server) { s.DelayS = 60 }), "delayed"},
	})
}

func TestCloneResumesAfterDeleting(t *testing.T) {
	deleted := all(func(v *view) { v.group.Settings.AutoClone = false }, on("x", func(s *server) { s.Dead, s.Empty, s.Tasks.Deleted = true, true, true }))
	decide(t, func(v view) (string, error) { return v.planAuto("x") }, []decision{
		{"without auto_clone", all(deleted, had("x", fsm.TaskClone, fsm.TaskFailed, emptyPause)), "c"},
		{"refused before", all(deleted, had("x", fsm.TaskClone, fsm.TaskFailed, emptyPause), had("x", fsm.TaskClone, fsm.TaskFailed, time.Minute)), "c"},
		{"cancelled", all(deleted, had("x", fsm.TaskClone, fsm.TaskCancelled, time.Hour)), "the next starts"},
		{"in maintenance", all(deleted, maintenance), "of host group g is paused"},
	})
}
