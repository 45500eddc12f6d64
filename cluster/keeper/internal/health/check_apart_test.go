package health

import (
	"testing"

	"github.com/zerokeeper/zero/fsm"
)

func TestRelaxingNeedsANeighbour(t *testing.T) {
	for neighbour, want := range map[bool]int{true: 1, false: 0} {
		if f := zoneUnacknowledged(&fsm.HostGroup{Name: "orders"}, "a", neighbour); len(f.Commands) != want {
			t.Errorf("with a neighbour %t: %+v", neighbour, f)
		}
	}
}
