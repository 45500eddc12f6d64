package daemon

import (
	"math"
	"syscall"
)

// Windows has no signals for the log level, and package signal ignores these numbers.
const (
	sigVerbose = syscall.Signal(-1)
	sigQuiet   = syscall.Signal(-2)
)

// MaxFiles returns the process's limit of open files. Windows has none that a process could reach.
func MaxFiles() int { return math.MaxInt32 }
