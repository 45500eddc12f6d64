package backup

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
	"time"
)

func TestHeldFilesExpire(t *testing.T) {
	dir := t.TempDir()
	log, written := filepath.Join(dir, "bin.000001"), time.Now().Add(-2*heldLife)
	if err := errors.Join(os.WriteFile(log, nil, 0o600), os.Chtimes(log, written, written), os.Link(log, filepath.Join(dir, "zero-held-7-4-bin.000001"))); err != nil {
		t.Fatal(err)
	}
	for want, before := range []time.Time{time.Now().Add(-heldLife), time.Now().Add(time.Hour)} {
		if got, err := deleteHeld(dir, before); got != want || err != nil {
			t.Errorf("deleted %d files from before %v, want %d: %v", got, before, want, err)
		}
	}
	if _, err := os.Stat(log); err != nil {
		t.Error(err)
	}
}
