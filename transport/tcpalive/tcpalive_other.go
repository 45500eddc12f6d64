//go:build !linux

package tcpalive

import (
	"errors"
	"syscall"
)

func mark(_, _ string, _ syscall.RawConn) error { return nil }

// Sockets needs Linux.
func Sockets(uint16) ([]Socket, error) { return nil, errors.ErrUnsupported }

// Lister is [Sockets] for repeated calls.
type Lister struct{}

// Sockets lists the connections to a port.
func (*Lister) Sockets(port uint16) ([]Socket, error) { return Sockets(port) }
