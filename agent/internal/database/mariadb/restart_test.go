package mariadb

import (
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
