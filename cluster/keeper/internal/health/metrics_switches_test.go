package health

import (
	"maps"
	"testing"

	"github.com/zerokeeper/zero/fsm"
)

func TestCountersCountEachEventOnce(t *testing.T) {
	record := func(id, state string, at int64, hooks ...fsm.HookResult) *fsm.Switch {
		return &fsm.Switch{ID: id, Group: "g", Kind: fsm.KindPlanned, State: state, Steps: []fsm.Step{{Time: at}}, Hooks: hooks}
	}
	failed := fsm.HookResult{Hook: "h", Time: 11}
	replayed, done := record("g-1", fsm.StateDone, 9, fsm.HookResult{Hook: "h", Time: 9}), record("g-2", fsm.StateDone, 12, failed, failed)
	c := switchCounts{since: 10}
	for _, records := range [][]*fsm.Switch{
		nil,
		{replayed, record("g-2", fsm.StateFencing, 11, failed)},
		{replayed, done},
		{replayed, done},
		{record("g-3", fsm.StateDone, 13)}, // the state dropped the older records
	} {
		c.add(records)
	}
	if !maps.Equal(c.switches, map[switchSeries]float64{{"g", fsm.KindPlanned, fsm.StateDone}: 2}) || !maps.Equal(c.hooks, map[hookSeries]float64{{"h", false}: 2}) || len(c.seen) != 1 {
		t.Errorf("switches %v, hooks %v, %d records kept; want 2 done, 2 failed, 1 kept", c.switches, c.hooks, len(c.seen))
	}
}
