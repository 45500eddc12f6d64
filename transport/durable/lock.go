package durable

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"syscall"
)

// ErrInUse: another process has the directory.
var ErrInUse = errors.New("another process has the directory open")

// lockFile is never removed: a lock on an unlinked file excludes no other process.
const lockFile = "lock"

// DirLock is a directory that belongs to this process.
type DirLock struct{ file *os.File }

// Lock creates the directory with mode 0700 and locks it without waiting. It returns ErrInUse if any process,
// including this process, holds the lock. The kernel releases the lock at exit.
func Lock(dir string) (*DirLock, error) {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return nil, fmt.Errorf("open data directory: %w", err)
	}
	f, err := os.OpenFile(filepath.Join(dir, lockFile), os.O_CREATE|os.O_RDWR, 0o600)
	if err != nil {
		return nil, fmt.Errorf("open data directory: %w", err)
	}
	if err := tryLock(f); err != nil {
		if errors.Is(err, errLocked) {
			err = fmt.Errorf("%w: stop that process, or use another directory", ErrInUse)
		}
		return nil, errors.Join(fmt.Errorf("lock %s: %w", dir, err), f.Close())
	}
	return &DirLock{f}, nil
}

// Close releases the lock.
func (l *DirLock) Close() error {
	if err := l.file.Close(); err != nil {
		return fmt.Errorf("unlock %s: %w", filepath.Dir(l.file.Name()), err)
	}
	return nil
}

// SyscallConn gives the lock's descriptor. A process that inherits a copy shares the lock, which ends with the last copy.
func (l *DirLock) SyscallConn() (syscall.RawConn, error) { return l.file.SyscallConn() }
