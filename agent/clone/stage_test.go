package clone

import (
	"os"
	"testing"

	"github.com/zerokeeper/zero/jepsen/testkit"
)

// A separate directory of redo logs is usually another file system, as /dev/shm is.
func TestCarryToAnotherFileSystem(t *testing.T) {
	far, err := os.MkdirTemp("/dev/shm", "zero-")
	if err != nil {
		testkit.Missing(t, "a writable /dev/shm", err)
	}
	defer os.RemoveAll(far)
	near, err := os.MkdirTemp("/var/tmp", "zero-") // TMPDIR may be /dev/shm too
	must(t, err)
	defer os.RemoveAll(near)
	put(t, near, "redo", "ib_logfile0")
	must(t, carry(near+"/ib_logfile0", far+"/ib_logfile0"))
	if got := live(t, far)["ib_logfile0"]; got != "redo" || exists(near+"/ib_logfile0") {
		t.Errorf("the file has %q, and its source holds %v", got, live(t, near))
	}
}
