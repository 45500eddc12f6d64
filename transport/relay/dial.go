package relay

import (
	"context"
	"fmt"
	"net"
	"net/netip"
	"syscall"
	"time"
)

// dialTimeout bounds resolving a target's name and connecting.
const dialTimeout = 10 * time.Second

// Dial connects to a target for [Join], which enables keep-alive later. The port may be a service name.
// check sees each resolved address before any packet goes there, so a changing DNS answer cannot bypass it.
func Dial(ctx context.Context, network, address string, check func(netip.AddrPort) error) (net.Conn, error) {
	return dial(ctx, network, address, check, false)
}

// DialTCP is Dial for TCP. A caller that will write at once sets eager. The first bytes then carry the last ACK of the
// handshake, which saves a packet and wakes the target only once. Without bytes, that ACK waits 200 ms.
func DialTCP(ctx context.Context, address string, check func(netip.AddrPort) error, eager bool) (Conn, error) {
	c, err := dial(ctx, "tcp", address, check, eager)
	if err != nil {
		return nil, err
	}
	s := socketOf(c.(Conn))
	s.lateAcks = eager
	return s, nil
}

func dial(ctx context.Context, network, address string, check func(netip.AddrPort) error, eager bool) (net.Conn, error) {
	d := net.Dialer{Timeout: dialTimeout, KeepAlive: -1, Control: func(_, resolved string, raw syscall.RawConn) error {
		target, err := netip.ParseAddrPort(resolved)
		if err != nil {
			return fmt.Errorf("%w: %q is no host's address", ErrForbidden, resolved)
		}
		if err := check(netip.AddrPortFrom(bare(target.Addr()), target.Port())); err != nil || !eager {
			return err
		}
		return raw.Control(func(fd uintptr) { descriptor(fd).quickAck(0) })
	}}
	return d.DialContext(ctx, network, address)
}
