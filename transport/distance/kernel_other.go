//go:build !linux

package distance

import (
	"net"
	"time"
)

func byKernel(*net.TCPConn) (_ time.Duration, known bool) { return 0, false }
