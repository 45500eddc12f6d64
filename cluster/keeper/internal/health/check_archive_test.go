package health

import (
	"testing"
	"time"

	"github.com/zerokeeper/zero/fsm"
)

func TestOnlyACopyExcusesAGapUntilItsBackupIsAudited(t *testing.T) {
	byDump := fsm.RewindTarget{Copy: "dump"}
	for _, c := range []struct {
		last fsm.Rewind
		want bool
	}{
		{fsm.Rewind{State: fsm.RewindFinishing}, false},
		{fsm.Rewind{Target: byDump, State: fsm.RewindRestoring}, false},
		{fsm.Rewind{Target: byDump, State: fsm.RewindFinishing}, true},
		{fsm.Rewind{Target: byDump, State: fsm.RewindDone, Since: 6}, true},
		{fsm.Rewind{Target: byDump, State: fsm.RewindDone, Since: 6, Error: "aborted"}, false},
		{fsm.Rewind{Target: byDump, State: fsm.RewindDone, Since: 4}, false},
	} {
		if got := precedesCopysBackup(c.last, time.Unix(0, 5)); got != c.want {
			t.Errorf("%+v: %t", c.last, got)
		}
	}
}
