package relay

import (
	"context"
	"fmt"
	"net"
	"net/netip"
	"syscall"
	"time"

	"github.com/zerokeeper/zero/transport/resolve"
)

// dialTimeout bounds resolving a target's name and connecting.
const dialTimeout = 10 * time.Second

// Dial connects to a target for [Join], which enables keep-alive later. The port may be a service name.
// check sees each resolved address before any packet goes there, so a changing DNS answer cannot bypass it.
func Dial(ctx context.Context, network, address string, check func(netip.AddrPort) error) (net.Conn, error) {
	return dial(ctx, network, address, check, nil)
}

// dial gives the socket to prepare before it connects. prepare may be nil.
func dial(ctx context.Context, network, address string, check func(netip.AddrPort) error, prepare func(fd uintptr)) (net.Conn, error) {
	d := net.Dialer{Timeout: dialTimeout, KeepAlive: -1, Control: func(_, resolved string, raw syscall.RawConn) error {
		target, err := netip.ParseAddrPort(resolved)
		if err != nil {
			return fmt.Errorf("%w: %q is no host's address", ErrForbidden, resolved)
		}
		if err := check(netip.AddrPortFrom(bare(target.Addr()), target.Port())); err != nil || prepare == nil {
			return err
		}
		return raw.Control(prepare)
	}}
	return resolve.Dialer{Net: d}.DialContext(ctx, network, address)
}
