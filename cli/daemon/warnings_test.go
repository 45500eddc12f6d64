package daemon

import (
	"strings"
	"syscall"
	"testing"

	"github.com/zerokeeper/zero/cli/daemon/settings"
)

// TestWarningsOfSettingsAreShown: the daemon logs them once, and its commands print them.
func TestWarningsOfSettingsAreShown(t *testing.T) {
	for _, args := range [][]string{{}, {"settings", "show"}} {
		started := make(chan *Env, 1)
		app, w := testApp(started), newWorld()
		app.Flags = []settings.Flag{{Name: "rate", Value: new(settings.Size), Usage: "x"}}
		w.env["ZERO_RATE"] = "100"
		w.start(app, args...)
		if len(args) == 0 {
			receive(t, started)
			w.signals <- syscall.SIGTERM
		}
		w.exit(t, ExitOK)
		if n := strings.Count(w.err.String(), "rate: 100 has no unit"); n != 1 {
			t.Errorf("%q warns %d times:\n%s", args, n, w.err.String())
		}
	}
}
