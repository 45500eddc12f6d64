package testdir

import (
	"os"
	"testing"

	"golang.org/x/sys/unix"
)

const (
	memory = "/dev/shm"
	room   = 2 << 30 // bytes; a container's volume is often much smaller
)

// InMemory returns a directory that ends with the test. It is in memory where the system has room there.
// A sync on a shared disk can outlast an election or a call between keepers.
func InMemory(t testing.TB) string {
	t.Helper()
	var volume unix.Statfs_t
	if err := unix.Statfs(memory, &volume); err != nil || volume.Bavail*uint64(volume.Bsize) < room {
		return t.TempDir()
	}
	dir, err := os.MkdirTemp(memory, "zerokeeper")
	if err != nil {
		return t.TempDir()
	}
	t.Cleanup(func() {
		if err := os.RemoveAll(dir); err != nil {
			t.Error(err)
		}
	})
	return dir
}
