package daemon

import (
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/zerokeeper/zero/cli/daemon/settings"
)

// TestADataDirectoryKeepsItsDefaults: at every start, in subcommands too, and unless the setting is given.
func TestADataDirectoryKeepsItsDefaults(t *testing.T) {
	for name, c := range map[string]struct {
		has, given string // a file in the directory; the variable
		want       bool
	}{
		"missing": {"", "", true}, "a volume": {"lost+found", "", true}, "new, and declined": {"", "false", false},
		"of an earlier release": {"lock", "", false}, "earlier, and reset": {"before-reset", "", false}, "earlier, and given": {"lock", "true", true},
	} {
		dir := filepath.Join(t.TempDir(), "data")
		store := func(file string) {
			if err := os.MkdirAll(filepath.Join(dir, file), 0o700); err != nil {
				t.Fatal(err)
			}
		}
		if c.has != "" {
			store(c.has)
		}
		for _, args := range [][]string{{"settings", "show"}, {}, {}, {"settings", "show"}} {
			strict, started := true, make(chan *Env, 1)
			app, w := testApp(started), newWorld()
			app.Flags = []settings.Flag{{Name: "data", Value: new(string), Usage: "x"}, {Name: "strict", Value: &strict, Former: "false", Usage: "x"}}
			w.env["ZERO_DATA"], w.env["ZERO_STRICT"] = dir, c.given
			w.start(app, args...)
			if len(args) == 0 {
				receive(t, started)
				store("state")
				w.signals <- syscall.SIGTERM
			}
			w.exit(t, ExitOK)
			says := len(args) == 0 && !c.want && c.given == ""
			if strict != c.want || strings.Contains(w.err.String(), "strict: false") != says {
				t.Errorf("%s, %q: strict is %v:\n%s", name, args, strict, w.err.String())
			}
		}
	}
}
