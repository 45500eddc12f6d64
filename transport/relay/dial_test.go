package relay

import (
	"errors"
	"io"
	"net"
	"net/netip"
	"syscall"
	"testing"
)

func anywhere(netip.AddrPort) error { return nil }

func TestDialTCP(t *testing.T) {
	for _, host := range []string{"127.0.0.1", "::ffff:127.0.0.1", "::1"} {
		t.Run(host, func(t *testing.T) {
			ln, err := net.Listen("tcp", net.JoinHostPort(host, "0"))
			if err != nil {
				t.Skip(err)
			}
			defer ln.Close()
			_, port, _ := net.SplitHostPort(ln.Addr().String())
			address := net.JoinHostPort(host, port)
			if _, err := DialTCP(t.Context(), address, Guard{}.Check, true); !errors.Is(err, ErrForbidden) {
				t.Fatalf("with a guard: %v", err)
			}
			c := must(DialTCP(t.Context(), address, anywhere, true))
			must(c.Write([]byte("x")))
			peer := must(ln.Accept())
			defer peer.Close()
			must(io.ReadFull(peer, make([]byte, 1)))
			Reset(c)
			wantReset(t, peer)
		})
	}
}

// A target with Nagle's algorithm sends the second part of its answer only after the ACK of the first part.
func TestPartialAnswerEndsLateAcks(t *testing.T) {
	ln := listening(t)
	client, inner := connected(t)
	p := newPair(Options{}, func(error) {})
	must(0, p.target.adopt(must(DialTCP(t.Context(), ln.Addr().String(), anywhere, true))))
	p.client.fd = must(adopt(inner))
	p.start(t.Context())
	must(client.Write([]byte("x")))
	peer := must(ln.Accept())
	defer peer.Close()
	must(peer.Write([]byte("part")))
	must(client.Read(make([]byte, 4)))
	if quick := must(syscall.GetsockoptInt(int(p.target.fd), syscall.IPPROTO_TCP, syscall.TCP_QUICKACK)); quick != 1 {
		t.Errorf("TCP_QUICKACK is %d", quick)
	}
}
