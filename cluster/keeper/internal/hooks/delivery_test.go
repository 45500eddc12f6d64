package hooks

import (
	"slices"
	"testing"
	"time"

	"github.com/zerokeeper/zero/cluster/keeper/hook"
	"github.com/zerokeeper/zero/cluster/keeper/internal/envtest"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
)

// A new hook hears nothing of the past. A hook that the record knows gets what the previous leader left undelivered, also from a
// keeper that has just started.
func TestNewHookBeginsNow(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		env, _ := envtest.New(t)
		earlier := time.Now().Add(-time.Minute).UnixNano()
		s := &fsm.Switch{ID: "orders-1", Steps: []fsm.Step{{State: fsm.StateRequested, Time: earlier}, {State: fsm.StateDone, Time: earlier}}}
		h := New(env, []hook.Spec{{Name: "vip", On: []string{"switch/before", "switch/after"}}})
		due := func() (names []string) {
			for _, e := range eventsOf(s) {
				if h.due(0, s, e) {
					names = append(names, e.name())
				}
			}
			return names
		}
		if got := due(); len(got) != 0 || !h.finished(s) {
			t.Errorf("a new hook is owed %v", got)
		}
		s.Hooks = []fsm.HookResult{{Hook: "vip", Event: "switch/before", OK: true}}
		h.recall(s)
		if got := due(); !slices.Equal(got, []string{"switch/after"}) || h.finished(s) {
			t.Errorf("a known hook is owed %v", got)
		}
	})
}
