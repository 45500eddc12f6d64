//go:build !linux

package localnet

import (
	"errors"
	"net"
)

func attachFilter(net.Listener, Networks) error { return errors.ErrUnsupported }
