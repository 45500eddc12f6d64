package tasks

import (
	"testing"

	"github.com/zerokeeper/zero/transport/api"
)

func TestOutcomeKeepsTheCopyOfDiscardedWrites(t *testing.T) {
	var rs Reports
	rs.Add(api.TaskReport{ID: "1", Kind: api.TaskClone, State: api.TaskRunning, Saved: "errant/1"})
	rs.Add(api.TaskReport{ID: "1", Kind: api.TaskClone, State: api.TaskDone})
	rs.Add(api.TaskReport{ID: "2", Kind: api.TaskClone, State: api.TaskDone})
	list, release := rs.Hold()
	release()
	if len(list) != 2 || list[0].Saved != "errant/1" || list[1].Saved != "" {
		t.Errorf("%+v", list)
	}
}
