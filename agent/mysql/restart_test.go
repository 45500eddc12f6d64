package mysql

import (
	"os"
	"path/filepath"
	"testing"
	"time"
)

// R29: a second skip from the same position lands beyond all that the first history can have written.
func TestAfterGap(t *testing.T) {
	now := time.Date(2026, 3, 1, 14, 30, 0, 0, time.UTC)
	first, second := afterGap(100, now), afterGap(100, now.Add(time.Minute))
	if first < 100+sequenceGap || second < first+60*500_000 {
		t.Errorf("two skips from 100 continue at %d and %d", first, second)
	}
	if next := afterGap(first+7, time.Time{}); next < first+7+sequenceGap {
		t.Errorf("a wrong clock continues %d at %d", first+7, next)
	}
}

// R29: only a shutdown ends a binary log with an event that is a bare header.
func TestEndsWithStop(t *testing.T) {
	for length, want := range map[int]bool{19: true, 23: true, 27: false, 31: false} {
		event, path := make([]byte, length), filepath.Join(t.TempDir(), "binlog.000001")
		event[9] = byte(length)
		if err := os.WriteFile(path, append(make([]byte, 256), event...), 0o600); err != nil {
			t.Fatal(err)
		}
		if got, err := endsWithStop(path); err != nil || got != want {
			t.Errorf("a last event of %d bytes: %v, %v", length, got, err)
		}
	}
}
