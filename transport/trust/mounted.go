package trust

import (
	"os"
	"path/filepath"
	"strings"

	"github.com/zerokeeper/zero/transport/durable"
)

// mountedSecret reports whether a file is in a volume that kubelet has projected: behind the link ..data, on a read-only mount.
// Only the pod sees that volume, whatever the file's mode. A read-only mount alone says nothing, because systemd gives services those too.
func mountedSecret(path string) bool {
	volume, unknown := durable.VolumeOf(path)
	path, err := filepath.Abs(path)
	if err != nil || unknown != nil || !volume.ReadOnly {
		return false
	}
	for ; path != filepath.Dir(path); path = filepath.Dir(path) { // kubelet links only the first element of an item's path
		if target, err := os.Readlink(path); err == nil && strings.HasPrefix(target, "..data/") {
			return true
		}
	}
	return false
}
