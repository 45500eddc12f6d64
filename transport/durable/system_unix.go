//go:build unix

package durable

import (
	"errors"
	"io/fs"
	"os"
	"syscall"
)

// errLocked is what tryLock returns for a file that is locked already.
const errLocked = syscall.EWOULDBLOCK

func tryLock(f *os.File) error { return syscall.Flock(int(f.Fd()), syscall.LOCK_EX|syscall.LOCK_NB) }

func setMode(f *os.File, perm fs.FileMode) error { return f.Chmod(perm) }

func rename(from, to string) error { return os.Rename(from, to) }

func syncDir(dir string) error {
	d, err := os.Open(dir)
	if err != nil {
		return err
	}
	return errors.Join(d.Sync(), d.Close())
}
