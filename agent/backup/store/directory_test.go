package store

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"
)

func TestRootWritesForTheArchivesOwner(t *testing.T) {
	const agent = 4711
	root := t.TempDir()
	if err := os.Mkdir(filepath.Join(root, "g"), 0o700); err != nil {
		t.Fatal(err)
	}
	if err := os.Chown(filepath.Join(root, "g"), agent, agent); err != nil {
		t.Skip("NOT TESTED: only root can give files away")
	}
	if err := directory(root).Put(t.Context(), "g/holds/x", strings.NewReader("")); err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{"g/holds", "g/holds/x"} {
		if info, err := os.Stat(filepath.Join(root, name)); err != nil || info.Sys().(*syscall.Stat_t).Uid != agent {
			t.Errorf("%s is not the agent's: %v", name, err)
		}
	}
}

// The deletion of a directory's last object removes the directory, as with holds and claims.
func TestPutBesideADeleteInItsDirectory(t *testing.T) {
	t.Parallel()
	d := directory(t.TempDir())
	var users sync.WaitGroup
	for _, key := range []string{"g/holds/a", "g/holds/b"} {
		users.Go(func() {
			for range placeAttempts - 1 {
				if err := errors.Join(d.Put(t.Context(), key, strings.NewReader("")), d.Delete(t.Context(), key)); err != nil {
					t.Error(err)
					return
				}
			}
		})
	}
	users.Wait()
}
