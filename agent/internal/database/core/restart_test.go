package core

import (
	"os"
	"path/filepath"
	"testing"
)

// R29: only a shutdown ends a binary log with an event that is a bare header.
func TestEndsWithStop(t *testing.T) {
	for length, want := range map[int]bool{19: true, 23: true, 27: false, 31: false} {
		event, path := make([]byte, length), filepath.Join(t.TempDir(), "binlog.000001")
		event[9] = byte(length)
		if err := os.WriteFile(path, append(make([]byte, 256), event...), 0o600); err != nil {
			t.Fatal(err)
		}
		if got, err := EndsWithStop(path, nil); err != nil || got != want {
			t.Errorf("a last event of %d bytes: %v, %v", length, got, err)
		}
	}
}
