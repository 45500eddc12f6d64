package ctl

import "github.com/zerokeeper/zero/cli/ctl/internal/exit"

// Exit codes of zeroctl. They are stable: scripts depend on them.
const (
	ExitOK          = exit.OK          // 0
	ExitFailed      = exit.Failed      // 1
	ExitUnreachable = exit.Unreachable // 2
	ExitBadInput    = exit.BadInput    // 3
	ExitRefused     = exit.Refused     // 4
	ExitUnhealthy   = exit.Unhealthy   // 5
	ExitUsage       = exit.Usage       // 64
)

// ErrUnreachable means that no keeper is reachable.
var ErrUnreachable = exit.ErrUnreachable
