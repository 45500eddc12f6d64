package child

import (
	"errors"
	"fmt"
	"syscall"
)

// ErrTableChanged means that mariadb-backup has given up because of a concurrent schema change. Another run may succeed.
var ErrTableChanged = errors.New("a table was probably rebuilt, renamed or dropped during the copy")

// ErrCannotRun means that this host has a program, and does not run it.
var ErrCannotRun = errors.New("is installed, but cannot run")

// NotStarted explains why the kernel has not started a program. The result wraps ErrCannotRun unless a file is missing.
func NotStarted(path string, err error) error {
	remedy := ""
	switch {
	case errors.Is(err, syscall.ENOENT):
		return fmt.Errorf("start %s: %w", path, err)
	case errors.Is(err, syscall.EPERM):
		remedy = ": add the capabilities that `getcap` shows for it to the CapabilityBoundingSet of zeroagent.service, or to the container, and restart that"
	case errors.Is(err, syscall.EACCES):
		remedy = ": check its mode, its volume's option noexec, and the log of SELinux or AppArmor"
	}
	if errno, ok := errors.AsType[syscall.Errno](err); ok {
		err = errno // the rest may name only a descriptor
	}
	return fmt.Errorf("%s %w: %w%s", path, ErrCannotRun, err, remedy)
}
