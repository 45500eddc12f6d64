package mysqld

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/zerokeeper/zero/agent/internal/child"
)

func TestFindTellsMissingFromRefused(t *testing.T) {
	defer func(was []string) { usualDirs = was }(usualDirs)
	usualDirs = nil
	for _, c := range []struct {
		script string
		mode   os.FileMode
		want   error
		says   string
	}{
		{"echo mysqld Ver 8.4.2", 0o755, nil, ""},
		{"echo mysqld Ver 8.0.33", 0o755, ErrMissing, "mysqld is 8.0.33"},
		{"echo mysqld Ver 8.4.2", 0o644, child.ErrCannotRun, "permission denied: check its mode"},
		{"echo no libaio.so.1; exit 127", 0o755, child.ErrCannotRun, "libaio.so.1"},
	} {
		dir := t.TempDir()
		t.Setenv("PATH", dir)
		if err := os.WriteFile(filepath.Join(dir, "mysqld"), []byte("#!/bin/sh\n"+c.script), c.mode); err != nil {
			t.Fatal(err)
		}
		_, err := Find(t.Context(), "8.4.0", "")
		both := errors.Is(err, ErrMissing) && errors.Is(err, child.ErrCannotRun)
		if !errors.Is(err, c.want) || both || !strings.Contains(fmt.Sprint(err), c.says) {
			t.Errorf("%q with the mode %o: %v; want %v and %q", c.script, c.mode, err, c.want, c.says)
		}
	}
}
