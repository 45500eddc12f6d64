//go:build unix

package identities

import (
	"io/fs"
	"os"
	"syscall"
)

// secretMode is the mode for the file that replaces a secret file.
func secretMode(old fs.FileInfo) fs.FileMode { return old.Mode().Perm() }

func restoreOwner(path string, old fs.FileInfo) error {
	owner := old.Sys().(*syscall.Stat_t)
	return os.Chown(path, int(owner.Uid), int(owner.Gid))
}
