package testdir

import (
	"os"
	"testing"

	"github.com/zerokeeper/zero/transport/durable"
)

const (
	memory = "/dev/shm"
	room   = 2 << 30 // bytes; a container's volume is often much smaller
)

// InMemory returns a directory that ends with the test. It is in memory where the system has room there.
// A sync on a shared disk can outlast an election or a call between keepers.
func InMemory(t testing.TB) string {
	t.Helper()
	if volume, err := durable.VolumeOf(memory); err != nil || volume.Free < room {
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
