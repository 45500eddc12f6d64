//go:build unix

package ctl

import (
	"io/fs"
	"os"
	"syscall"

	"golang.org/x/sys/unix"
)

const homeVariable = "HOME"

func isTerminal(f *os.File) bool {
	_, err := unix.IoctlGetWinsize(int(f.Fd()), unix.TIOCGWINSZ)
	return err == nil
}

// secretMode is the mode for the file that replaces a secret file.
func secretMode(old fs.FileInfo) fs.FileMode { return old.Mode().Perm() }

func restoreOwner(path string, old fs.FileInfo) error {
	owner := old.Sys().(*syscall.Stat_t)
	return os.Chown(path, int(owner.Uid), int(owner.Gid))
}
