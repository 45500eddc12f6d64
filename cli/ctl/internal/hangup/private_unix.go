//go:build unix

package hangup

import (
	"os"
	"syscall"
)

// private reports whether dir is this user's own directory. In /tmp another user may have taken its name.
func private(dir string) bool {
	info, err := os.Lstat(dir)
	return err == nil && info.IsDir() && int(info.Sys().(*syscall.Stat_t).Uid) == os.Geteuid()
}
