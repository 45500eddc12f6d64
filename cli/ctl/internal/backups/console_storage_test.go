//go:build linux && !portable

package backups

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/zerokeeper/zero/agent/backup"
	backupstore "github.com/zerokeeper/zero/agent/backup/store"
)

func TestConsoleReadsTheDrills(t *testing.T) {
	dir := t.TempDir()
	store, err := backupstore.Open(backupstore.Config{Location: dir})
	if err != nil {
		t.Fatal(err)
	}
	defer store.Close()
	for group, record := range map[string]string{
		"failed":  `{"last":{"server":"db2:3306","ended":"2026-03-01T05:00:00Z","error":"a gap"},"passed":{"ended":"2026-02-28T05:00:00Z"}}`,
		"damaged": `{"last":`,
	} {
		path := filepath.Join(dir, group, "drills", "record.json")
		if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, []byte(record), 0o600)); err != nil {
			t.Fatal(err)
		}
	}
	read := readerOf(backup.Archive{Store: store})
	if a, err := read(t.Context(), "failed"); err != nil || a.Drill == nil || a.Drill.Error != "a gap" || a.Drill.Ended.Day() != 1 {
		t.Errorf("a failed drill reads as %+v, %v", a, err)
	}
	none, err := read(t.Context(), "none")
	if err != nil || none.Drill != nil {
		t.Errorf("no drill reads as %+v, %v", none, err)
	}
	if a, err := read(t.Context(), "damaged"); err != nil || a.Drill != nil || len(a.Problems) != len(none.Problems)+1 {
		t.Errorf("a damaged record reads as %+v, %v", a, err)
	}
}
