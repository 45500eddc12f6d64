package mariabackup

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/zerokeeper/zero/agent/internal/child"
)

func TestRefusedProgramIsNotMissing(t *testing.T) {
	for _, mode := range []os.FileMode{0o644, 0o755} { // the kernel runs no empty file
		dir := t.TempDir()
		t.Setenv("PATH", dir)
		if err := os.WriteFile(filepath.Join(dir, "mariadb-backup"), nil, mode); err != nil {
			t.Fatal(err)
		}
		if err := Fits(t.Context(), "10.11.0"); !errors.Is(err, child.ErrCannotRun) || errors.Is(err, ErrMissing) {
			t.Errorf("with the mode %o: %v", mode, err)
		}
	}
}
