package daemon

import (
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/spf13/cobra"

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

// TestACommandRunsDespiteBadSettings with the lines that can be read. Other commands refuse the same file.
func TestACommandRunsDespiteBadSettings(t *testing.T) {
	for mistake, text := range map[string]string{
		"an open quote":  "name: 'db1\ndata: /srv/zero\n",
		"an open list":   "data: /srv/zero\nname: [db1\n",
		"an indent":      "name: db1\n  data: /srv/zero\n",
		"an unknown key": "nmae: db1\ndata: /srv/zero\n",
		"a bad value":    "log-level: loud\ndata: /srv/zero\n",
	} {
		path := filepath.Join(t.TempDir(), "zerotest.yaml")
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		for command, code := range map[string]int{"stop": ExitOK, "init": ExitUsage} {
			var data, used string
			run := func(*cobra.Command, []string) { used = data }
			app, w := testApp(nil), newWorld()
			app.Flags = []settings.Flag{{Name: "data", Value: &data, Usage: "x"}, {Name: "name", Value: new(string), Usage: "x"}}
			app.Commands = []*cobra.Command{DespiteBadSettings(&cobra.Command{Use: "stop", Run: run}), {Use: "init", Run: run}}
			w.start(app, command, "--config", path)
			w.exit(t, code)
			if code == ExitOK && (used != "/srv/zero" || !strings.Contains(w.err.String(), "the daemon would not start")) {
				t.Errorf("%s: the command has used %q, and said:\n%s", mistake, used, w.err.String())
			}
		}
	}
}
