package rehearsal

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/fstest"
)

func TestUncopyableTables(t *testing.T) {
	for file, want := range map[string]int{"shop/log.ibd": 0, "shop/log.MYD": 1} {
		dir := t.TempDir()
		if err := os.CopyFS(dir, fstest.MapFS{file: {}}); err != nil {
			t.Fatal(err)
		}
		found, err := uncopyableTables(dir)
		if err != nil || len(found) != want || want > 0 && !strings.Contains(found[0].Text, "shop.log (MyISAM)") {
			t.Errorf("%s: %+v, %v", file, found, err)
		}
	}
	if _, err := uncopyableTables(filepath.Join(t.TempDir(), "missing")); err == nil {
		t.Error("an unreadable directory counts as empty")
	}
}
