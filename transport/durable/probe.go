//go:build linux

package durable

import (
	"errors"
	"fmt"
	"os"
	"syscall"
)

// probeSize is more than a state file takes, in bytes.
const probeSize = 16 << 10

// unnamed is Linux's O_TMPFILE, which package syscall lacks.
const unnamed = 0x400000 | syscall.O_DIRECTORY

// Probe creates, fills and syncs a file in dir, as Write would. The file has no name where the file system allows that,
// so that nobody sees it and no crash leaves it behind.
func Probe(dir string) error {
	f, err := os.OpenFile(dir, os.O_WRONLY|unnamed, 0o600)
	if errors.Is(err, syscall.EOPNOTSUPP) || errors.Is(err, syscall.EISDIR) {
		if f, err = os.CreateTemp(dir, ".probe.*"); err == nil {
			if err = os.Remove(f.Name()); err != nil {
				err = errors.Join(err, f.Close())
			}
		}
	}
	if err == nil {
		err = fill(f, make([]byte, probeSize), 0o600)
	}
	if errno, ok := errors.AsType[syscall.Errno](err); ok {
		err = errno // a random name would make each failure look new
	}
	if err != nil {
		return fmt.Errorf("write a file in %s: %w", dir, err)
	}
	return nil
}
