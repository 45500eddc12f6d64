package health

import (
	"testing"

	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
)

func TestUndecidedEvents(t *testing.T) {
	view := &api.ClientView{Asleep: []string{"shop.nightly"}}
	for committed, want := range map[uint64]int{11: 1, 1: 0, 12: 0} { // the operator's thaw, the keepers' thaw, a later switch
		g := &fsm.HostGroup{Committed: committed, Thawed: "by operator a in generation 11, primary db:3306: lost in generation 12"}
		if got := undecidedEvents(g, view); len(got) != want {
			t.Errorf("committed in generation %d: %v", committed, got)
		}
	}
}
