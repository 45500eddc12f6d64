package scratch

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
)

func TestOnlyAbandonedDirectoriesGo(t *testing.T) {
	parent := t.TempDir()
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	fill := func() *Dir {
		d, err := New(parent, "table", func(text string) { t.Log(text) })
		must(err)
		must(os.WriteFile(d.Path()+"/rows", nil, 0o600))
		return d
	}
	exists := func(path string, want bool) {
		t.Helper()
		if _, err := os.Stat(path); (err == nil) != want {
			t.Errorf("%s: %v", path, err)
		}
	}
	live, killed, unplugged := fill(), fill(), fill()
	must(errors.Join(killed.lock.Close(), killed.alive.Close(), killed.remover.Wait())) // what the kernel closes at a kill
	exists(killed.lock.Name(), false)

	must(errors.Join(unplugged.remover.Process.Kill(), unplugged.lock.Close()))
	_ = unplugged.remover.Wait()
	exists(unplugged.Path(), true)
	stays := map[string]bool{"zero-drill-1/.zero-restore": false, "zero-table-2/mine": true, "zero-table-notes/work": true, "zero-table-00000000-3/work": true}
	for name := range stays {
		must(os.MkdirAll(filepath.Join(parent, name), 0o700))
	}
	must(fill().Close())
	for name, want := range stays {
		exists(filepath.Join(parent, name), want)
	}
	exists(unplugged.lock.Name(), false)
	exists(live.Path()+"/rows", true)
	must(live.Close())
	exists(live.lock.Name(), false)
}
