package keeper

import (
	"testing"
	"time"

	"github.com/zerokeeper/zero/cluster/keeper/internal/switching"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
)

// R27: a primary that a crash has cut short answers the fence with less than a replica has. A candidate that has the
// primary's position at once must still fetch the rest.
func TestFencedPrimaryLacksWhatAReplicaHas(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		f := world(t, 1, plainDocument, tuning{waits: func(w *switching.Waits) { w.Ahead = time.Minute }})
		f.agents[2].has("0-1-101")
		if s := f.ended(f.failOver(1, "")); s.State != fsm.StateDone || s.To != db1 || len(catchUpChecks(s)) != 1 {
			t.Errorf("the record: %+v", s)
		}
	})
}
