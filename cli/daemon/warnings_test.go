package daemon

import (
	"os"
	"path/filepath"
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

func TestDaemonLogsRepeatedFlagsAndTrailingSpaces(t *testing.T) {
	read := func(name string) error {
		path := filepath.Join(t.TempDir(), name)
		if err := os.WriteFile(path, []byte("hunter2 \n\n"), 0o600); err != nil {
			return err
		}
		_, err := ReadSecretFile(path)
		return err
	}
	started := make(chan *Env, 1)
	app, w := testApp(started), newWorld()
	app.Validate = func() error { return read("before-the-log") }
	w.start(app, "--log-level=error", "--log-level=info")
	receive(t, started)
	if err := read("while-serving"); err != nil {
		t.Error(err)
	}
	w.signals <- syscall.SIGTERM
	w.exit(t, ExitOK)
	for text, want := range map[string]int{"before-the-log": 1, "while-serving": 1, "--log-level is given more than once": 1, "hunter2": 0} {
		if n := strings.Count(w.err.String(), text); n != want {
			t.Errorf("%q is logged %d times:\n%s", text, n, w.err.String())
		}
	}
}
