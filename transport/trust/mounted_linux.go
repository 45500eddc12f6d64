package trust

import (
	"os"
	"path/filepath"
	"strings"
	"syscall"
)

// mountedSecret reports whether a file is in a volume that kubelet has projected: behind the link ..data, on a read-only mount.
// Only the pod sees that volume, whatever the file's mode. A read-only mount alone says nothing, because systemd gives services those too.
func mountedSecret(path string) bool {
	var volume syscall.Statfs_t
	path, err := filepath.Abs(path)
	if err != nil || syscall.Statfs(path, &volume) != nil || volume.Flags&syscall.MS_RDONLY == 0 {
		return false
	}
	for ; path != "/"; path = filepath.Dir(path) { // kubelet links only the first element of an item's path
		if target, err := os.Readlink(path); err == nil && strings.HasPrefix(target, "..data/") {
			return true
		}
	}
	return false
}
