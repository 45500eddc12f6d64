//go:build !linux

package tcpalive

import (
	"errors"
	"syscall"
)

func mark(_, _ string, _ syscall.RawConn) error { return nil }

// Sockets needs Linux.
func Sockets(uint16) ([]Socket, error) { return nil, errors.ErrUnsupported }
