package rolestate

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestServerConfOfAnEarlierReleaseGetsPerformanceSchema(t *testing.T) {
	for _, rest := range []string{"", confTruncate} {
		c := serverConf{path: filepath.Join(t.TempDir(), "server.cnf")}
		err := errors.Join(c.renew(), os.WriteFile(c.path, []byte(confHead+rest), 0o644), c.renew())
		if text, _ := os.ReadFile(c.path); err != nil || string(text) != confStart()+rest || !strings.Contains(string(text), "\nperformance_schema = ON\n") {
			t.Errorf("%q, %v", text, err)
		}
	}
}

// TestServerConfIsWrittenOnce: clients wait for a fence, and its file says already what it
// is to say; what was not written for sure is written again.
func TestServerConfIsWrittenOnce(t *testing.T) {
	path := filepath.Join(t.TempDir(), "server.cnf")
	c := serverConf{path: path}
	written := func(what string, lost, want bool) {
		t.Helper()
		if err := os.Remove(path); err != nil && !os.IsNotExist(err) {
			t.Fatal(err)
		}
		if err := c.write(lost); err != nil {
			t.Fatal(err)
		}
		if _, err := os.Stat(path); (err == nil) != want {
			t.Errorf("%s: it is written: %v, want %v", what, err == nil, want)
		}
	}
	written("the first", false, true)
	written("the same", false, false)
	written("another", true, true)
	c.path = filepath.Join(path, "under a file")
	if err := c.write(false); err == nil {
		t.Error("written under a file")
	}
	c.path = path
	written("what it was, after a failure", true, true)
}
