package main

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"
)

func TestAShortRetentionFlagWaitsForItsConfirmation(t *testing.T) {
	const short, long = 6 * time.Minute, 24 * time.Hour
	fresh, upgraded := t.TempDir(), t.TempDir()
	if err := os.WriteFile(filepath.Join(upgraded, "full-backup.json"), []byte("{}"), 0o600); err != nil {
		t.Fatal(err)
	}
	for i, start := range []struct {
		dir                    string
		given, confirmed, want time.Duration
	}{
		{fresh, short, 0, 0}, {fresh, short, 0, 0}, {fresh, short, time.Hour, 0}, {fresh, short, short, short}, {fresh, short, 0, short},
		{fresh, long, 0, long}, {fresh, short, 0, 0},
		{upgraded, time.Hour, 0, time.Hour}, {upgraded, short, 0, 0}, {upgraded, time.Hour, 0, time.Hour},
	} {
		o := new(options)
		o.data, o.backup.retention, o.backup.confirmedRetention = start.dir, start.given, start.confirmed
		o.admitRetention(hclog.NewNullLogger())
		if o.backup.retention != start.want || (o.backup.unconfirmed != "") != (start.want == 0) {
			t.Errorf("start %d: the retention is %v, want %v: %s", i, o.backup.retention, start.want, o.backup.unconfirmed)
		}
	}
}
