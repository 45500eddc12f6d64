package work

import (
	"testing"

	"github.com/zerokeeper/zero/transport/api"
)

func TestRewindProgressLeavesOutIdleWords(t *testing.T) {
	for _, test := range [][3]string{
		{"restoring", "restoring", "restoring"},
		{"restoring", "loading", "restoring: loading"},
		{"fencing", api.RewindRestored, "fencing"},
		{"swapping", api.RewindSwapped, "swapping"},
	} {
		if line := OfRewind(api.Rewind{Open: true, State: test[0], Progress: &api.TaskReport{Phase: test[1]}}).Line(); line != test[2] {
			t.Errorf("%q gives %q", test, line)
		}
	}
}
