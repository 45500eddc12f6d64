package switches

import (
	"testing"

	"github.com/zerokeeper/zero/cli/ctl/internal/text"
	"github.com/zerokeeper/zero/fsm"
)

// TestStateNames holds this package to the state machine's words.
func TestStateNames(t *testing.T) {
	if StateDone != fsm.StateDone {
		t.Errorf("%q is %q in the state machine", StateDone, fsm.StateDone)
	}
	if n := len("12:00:00.000" + text.Gap + fsm.StateRollingBack); noteColumn != n {
		t.Errorf("notes begin in column %d; the longest state ends in %d", noteColumn, n)
	}
}
