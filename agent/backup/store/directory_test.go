package store

import (
	"os"
	"path/filepath"
	"strings"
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
