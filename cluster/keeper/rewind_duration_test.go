package keeper

import (
	"fmt"
	"testing"
	"time"

	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/wait"
)

func TestRewindWaitsForAnArchiveThatAdvances(t *testing.T) {
	if testing.Short() {
		t.Skip("two simulated minutes of heartbeats: runs without -short")
	}
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		w := newRewindable(t)
		w.stalled.Store(api.RewindArchive, true)
		w.must(api.RewindStart, rewindRequest, nil)
		w.reaches(fsm.RewindArchiving)
		id, end := w.record().Rewind.ID, time.Now().Add(130*time.Second)
		w.agents[0].set(func(a *actor) {
			scripted := a.says
			a.says = func(b *api.AgentHeartbeatRequest) {
				scripted(b)
				if time.Now().Before(end) {
					b.Tasks.Reports = []api.TaskReport{{ID: id, Kind: api.TaskRewind, State: api.TaskRunning, Phase: fmt.Sprint("archiving ", time.Now().Unix()/10)}}
				}
			}
		})
		for time.Now().Before(end) && wait.Sleep(t.Context(), time.Second) {
			w.beatAll()
		}
		w.stalled.Store(api.RewindArchive, false)
		w.until("all is done", func(g *fsm.HostGroup) bool { return g.Rewind.State == fsm.RewindDone && len(g.History.Abandoned) == 0 })
		for i, order := range w.tape.of(api.CloneDatasource) {
			if urgent := bodyOf[api.CloneDatasourceRequest](t, order).Urgent; urgent != (i == 0) {
				t.Errorf("rebuild %d is urgent: %t", i, urgent)
			}
		}
	})
}
