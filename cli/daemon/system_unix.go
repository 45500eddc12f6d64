//go:build unix

package daemon

import (
	"math"

	"golang.org/x/sys/unix"
)

// The signals that change the log level.
const (
	sigVerbose = unix.SIGUSR1
	sigQuiet   = unix.SIGUSR2
)

// MaxFiles returns the process's limit of open files. Callers give only a part to incoming connections, so that
// the process can still open its own files.
func MaxFiles() int {
	var limit unix.Rlimit
	if unix.Getrlimit(unix.RLIMIT_NOFILE, &limit) != nil || limit.Cur > math.MaxInt32 {
		return math.MaxInt32
	}
	return max(int(limit.Cur), 64)
}
