package relay

import (
	"errors"
	"io"
	"net"
	"net/netip"
	"testing"

	"golang.org/x/sys/unix"
)

// visit connects to a listener and sends a text.
func visit(t *testing.T, l *Listener, host, text string) *net.TCPConn {
	to := netip.AddrPortFrom(netip.MustParseAddr(host), l.Addr().(*net.TCPAddr).AddrPort().Port())
	c := must(net.DialTCP("tcp", nil, net.TCPAddrFromAddrPort(to)))
	t.Cleanup(func() { c.Close() })
	must(io.WriteString(c, text))
	return c
}

func TestBareSocket(t *testing.T) {
	for _, c := range [][2]string{{"127.0.0.1:0", "127.0.0.1"}, {"[::1]:0", "::1"}, {"[::]:0", "127.0.0.1"}} {
		t.Run(c[0], func(t *testing.T) {
			l, err := Listen(t.Context(), c[0])
			if err != nil {
				t.Skip(err) // the host has no IPv6
			}
			client := visit(t, l, c[1], "headbody")
			_, err = l.AcceptUnless(func(b Bare) bool {
				defer l.Close()
				defer b.Close()
				if b.Peer.String() != client.LocalAddr().String() || b.Local().String() != client.RemoteAddr().String() {
					t.Errorf("the socket leads from %v to %v", b.Peer, b.Local())
				}
				b.Skip(b.Peek(make([]byte, len("head"))))
				if got := b.Peek(make([]byte, 100)); string(got) != "body" {
					t.Errorf("%q follows the skipped bytes", got)
				}
				if must(unix.GetsockoptInt(int(b.fd), unix.IPPROTO_TCP, unix.TCP_NODELAY)) == 0 {
					t.Error("the socket delays small writes")
				}
				return true
			})
			if !errors.Is(err, net.ErrClosed) {
				t.Errorf("the closed listener returned %v", err)
			}
		})
	}
}

// A scanner's connection has no peer's address once it is reset.
func TestAcceptSkipsAResetConnectionAndWaitsForASilentOne(t *testing.T) {
	l := must(Listen(t.Context(), "127.0.0.1:0"))
	defer l.Close()
	scanner, silent := visit(t, l, "127.0.0.1", "probe"), visit(t, l, "127.0.0.1", "")
	c := must(l.AcceptUnless(func(b Bare) bool {
		if len(b.Peek(make([]byte, 1))) > 0 {
			Reset(scanner)
			for n := 0; n < 1; { // a signal may interrupt the wait for the reset
				n, _ = unix.Poll([]unix.PollFd{{Fd: int32(b.fd)}}, -1)
			}
		}
		return false
	})).(*net.TCPConn)
	defer c.Close()
	if c.RemoteAddr().String() != silent.LocalAddr().String() {
		t.Fatalf("accepted %v, want %v", c.RemoteAddr(), silent.LocalAddr())
	}
	sendAll(t, silent, c, 100)
}
