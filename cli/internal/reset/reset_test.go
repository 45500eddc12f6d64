package reset

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/zerokeeper/zero/transport/durable"
)

func TestSetAside(t *testing.T) {
	dir := t.TempDir()
	state := filepath.Join(dir, "state.json")
	lock, err := durable.Lock(dir)
	if err = errors.Join(err, os.WriteFile(state, []byte("{"), 0o600)); err != nil {
		t.Fatal(err)
	}
	if _, err := SetAside(dir, state); !errors.Is(err, durable.ErrInUse) {
		t.Errorf("beside a running daemon: %v", err)
	}
	if err := lock.Close(); err != nil {
		t.Fatal(err)
	}
	for _, bad := range []string{"absent.json", "..", ".", lockFile, t.TempDir()} {
		if done, err := SetAside(dir, state, bad); err == nil {
			t.Fatalf("%s: %s", bad, done)
		}
	}
	_, err1 := SetAside(dir, state)
	left, err2 := All(dir)
	kept, err3 := filepath.Glob(filepath.Join(dir, Dir, "*", "state.json"))
	if err := errors.Join(err1, err2, err3); err != nil || len(left) != 0 || len(kept) != 1 {
		t.Errorf("left %v, kept %v: %v", left, kept, err)
	}
}
