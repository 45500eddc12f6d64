package omittedtables

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"
)

// definition has no keys and no default row.
func definition(number, partitions byte, engine string) []byte {
	frm := make([]byte, 64)
	frm[0], frm[1], frm[3], frm[6], frm[61] = 0xfe, 1, number, 64, partitions
	return append(append(frm, 2, 0, 'd', 'b', byte(len(engine)), 0), engine...)
}

func TestFind(t *testing.T) {
	dir := t.TempDir()
	for name, content := range map[string][]byte{
		"a/inno.frm": definition(12, 0, "InnoDB"), "a/rocks.frm": definition(44, 0, "ROCKSDB"), "a/parts.frm": definition(20, 42, "partition"),
		"a/view.frm": []byte("TYPE=VIEW\n"), "a/#sql-1.frm": definition(6, 0, "MEMORY"), "a/log.frm": definition(16, 0, "ARCHIVE"), ".work/old.frm": definition(6, 0, "MEMORY"),
		"a/heap.frm": definition(6, 0, "MEMORY"), "b/heaps.frm": definition(20, 6, "partition"),
		"a/far.frm": definition(44, 0, "SPIDER"), "b/fars.frm": definition(20, 44, "partition"),
	} {
		path := filepath.Join(dir, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, content, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	if found, err := Find(dir); err != nil || fmt.Sprint(found) != "{[a.heap b.heaps] [a.far b.fars] [a.log]}" {
		t.Error(found, err)
	}
}

func FuzzEngineOf(f *testing.F) {
	f.Add(definition(44, 0, "SPIDER"))
	f.Add(definition(44, 0, "SPIDER")[:69])
	f.Fuzz(func(_ *testing.T, frm []byte) { engineOf(frm) })
}
