package jepsen

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// One run of the gate must show every failed part, because a second run takes most of an hour.
func TestGateGoesOnAfterAFailure(t *testing.T) {
	for stages, fails := range map[string]bool{"a b+c": false, "broken a b+c": true, "broken,a+b c": true} {
		t.Run(stages, func(t *testing.T) {
			dir := t.TempDir()
			if err := os.CopyFS(filepath.Join(dir, ".ci"), os.DirFS("../.ci")); err != nil {
				t.Fatal(err)
			}
			if err := os.WriteFile(filepath.Join(dir, "Makefile"), []byte("a b c:\n\ttouch $@\nbroken:\n\tfalse\n"), 0o600); err != nil {
				t.Fatal(err)
			}
			args := append([]string{filepath.Join(dir, ".ci", "test.sh")}, strings.Fields(stages)...)
			out, err := exec.CommandContext(t.Context(), "bash", args...).CombinedOutput()
			if (err != nil) != fails || strings.Contains(string(out), "why broken failed") != fails {
				t.Errorf("want a failure: %t, got %v:\n%s", fails, err, out)
			}
			for _, part := range []string{"a", "b", "c"} {
				if _, err := os.Stat(filepath.Join(dir, part)); err != nil {
					t.Errorf("part %s did not run: %v", part, err)
				}
			}
		})
	}
}
