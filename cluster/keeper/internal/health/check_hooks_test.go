package health

import (
	"testing"

	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
)

func TestFailedHooks(t *testing.T) {
	for name, test := range map[string]struct {
		deed func(first, next *fsm.Switch)
		want int
	}{
		"a later switch was rolled back": {func(_, _ *fsm.Switch) {}, 1},
		"a later switch is done":         {func(_, next *fsm.Switch) { next.State = fsm.StateDone }, 0},
		"another group has switched":     {func(_, next *fsm.Switch) { next.State, next.Group = fsm.StateDone, "other" }, 1},
		"acknowledged":                   {func(first, _ *fsm.Switch) { first.Acked.By = "ada" }, 0},
		"the hook worked":                {func(first, _ *fsm.Switch) { first.Hooks[0].OK = true }, 0},
	} {
		first := &fsm.Switch{ID: "g-1", Group: "g", Number: 1, State: fsm.StateDone, Hooks: []fsm.HookResult{{Hook: "vip", Event: "promoting/after"}}}
		vetoed := &fsm.Switch{ID: "g-2", Group: "g", Number: 2, State: fsm.StateRolledBack, Code: uint16(api.HookVeto),
			Hooks: []fsm.HookResult{{Hook: "gate", Event: "switch/before"}}}
		test.deed(first, vetoed)
		if got := failedHooks([]*fsm.Switch{first, vetoed}); len(got) != test.want {
			t.Errorf("%s: %+v", name, got)
		}
	}
}
