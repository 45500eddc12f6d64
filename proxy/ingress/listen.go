package ingress

import (
	"context"
	"errors"
	"net"
	"syscall"
)

// Listen opens a port for [Server.Serve]. Accepted connections inherit keep-alive from the listener, which saves
// four system calls each.
func Listen(ctx context.Context, address string) (net.Listener, error) {
	lc := net.ListenConfig{KeepAlive: -1, Control: func(_, _ string, raw syscall.RawConn) (err error) {
		failed := raw.Control(func(fd uintptr) {
			err = errors.Join(
				syscall.SetsockoptInt(int(fd), syscall.SOL_SOCKET, syscall.SO_KEEPALIVE, 1),
				syscall.SetsockoptInt(int(fd), syscall.IPPROTO_TCP, syscall.TCP_KEEPIDLE, 15),
				syscall.SetsockoptInt(int(fd), syscall.IPPROTO_TCP, syscall.TCP_KEEPINTVL, 15),
				syscall.SetsockoptInt(int(fd), syscall.IPPROTO_TCP, syscall.TCP_KEEPCNT, 3))
		})
		return errors.Join(failed, err)
	}}
	lc.SetMultipathTCP(false) // Go's default makes every accept slower
	return lc.Listen(ctx, "tcp", address)
}
