package ingress

import (
	"context"
	"net"
	"syscall"

	"github.com/zerokeeper/zero/transport/relay"
)

// Listen opens a port for [Server.Serve]. Accepted connections inherit keep-alive from the listener, which saves
// four system calls each.
func Listen(ctx context.Context, address string) (net.Listener, error) {
	lc := net.ListenConfig{KeepAlive: -1, Control: func(_, _ string, raw syscall.RawConn) error { return relay.KeepAlive(raw) }}
	lc.SetMultipathTCP(false) // Go's default makes every accept slower
	return lc.Listen(ctx, "tcp", address)
}
