package supervise

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/hashicorp/go-hclog"

	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/durable"
)

func TestCrashesAreRecorded(t *testing.T) {
	children, stop, err := startReaper()
	s := &supervisor{Config: Config{Volume: Volume(t.TempDir()), Log: hclog.NewNullLogger()}, children: children}
	if err := errors.Join(err, os.Mkdir(s.Volume.agentDir(), 0o700), os.Mkdir(s.Volume.path("run"), 0o700)); err != nil {
		t.Fatal(err)
	}
	defer stop()
	for _, script := range []string{"echo one; kill -KILL $$", "echo two", "echo three >&2; exit 7"} {
		if _, err := s.startWatched(t.Context(), []string{"sh", "-c", script}); err != nil {
			t.Fatal(err)
		}
	}
	s.watching.Wait()
	s.recordLostContainer(t.Context())
	err = os.WriteFile(s.Volume.runMark(), nil, 0o600)
	s.recordLostContainer(t.Context())
	files, _ := filepath.Glob(s.Volume.path("agent/crashes/*.new"))
	var got string
	for _, file := range files {
		var c api.Crash
		_, unread := durable.ReadJSON(file, &c)
		err = errors.Join(err, unread)
		got += strings.Split(c.Exit, ",")[0] + ": " + strings.ReplaceAll(c.Log.Text, "\n", " ")
	}
	if want := "SIGKILL: one exit code 7: one two three killed with its container: one two three "; got != want || err != nil {
		t.Errorf("%q, want %q: %v", got, want, err)
	}

	server, err := s.startWatched(t.Context(), []string{"sleep", "600"})
	if err != nil {
		t.Fatal(err)
	}
	server.killFor("it hangs")
	s.watching.Wait()
	files, _ = filepath.Glob(s.Volume.path("agent/crashes/*.new"))
	var own api.Crash
	if _, err := durable.ReadJSON(files[len(files)-1], &own); err != nil || own.Exit != "SIGKILL, by zero: it hangs" {
		t.Errorf("the supervisor's own kill is %q: %v", own.Exit, err)
	}
}

func TestOutputIsPassedOnWholeAndKeptBounded(t *testing.T) {
	text := strings.Repeat("a line\n", outputBytes) + "the end"
	for name, fails := range map[string]bool{"output": false, "missing/output": true} {
		var passed strings.Builder
		path := filepath.Join(t.TempDir(), name)
		err := copyOutput(strings.NewReader(text), &passed, path)
		kept, _ := os.ReadFile(path)
		if passed.String() != text || (err != nil) != fails || len(kept) > outputBytes || strings.HasSuffix(string(kept), "the end") == fails {
			t.Errorf("%s: %d bytes passed, and %d kept: %v", name, passed.Len(), len(kept), err)
		}
	}
}
