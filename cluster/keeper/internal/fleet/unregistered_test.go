package fleet

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestOldestRunningProcessIsTheOriginal(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		u := unregistered{original: map[string]syncing{}}
		for i, step := range []struct {
			after             time.Duration
			name, incarnation string
			original          bool
		}{
			{0, "n1", "2", true}, {0, "n1", "1", true}, {0, "n1", "2", false}, {0, "n2", "2", true},
			{syncSilence, "n1", "1", true}, {syncSilence, "n1", "2", false}, {time.Second, "n1", "2", true},
		} {
			<-time.After(step.after)
			if got := u.hear(step.name, step.incarnation); got != step.original {
				t.Errorf("step %d: got %t for %+v", i, got, step)
			}
		}
	})
}
