package ingress

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/netip"
	"strings"
	"testing"
	"time"
)

var balancers = []netip.Prefix{netip.MustParsePrefix("127.0.0.1/32")}

func header(version int, source, local string) string {
	from, _ := netip.ParseAddrPort(source)
	to, _ := netip.ParseAddrPort(local)
	return string(must(ProxyHeader(version, from, to)))
}

func TestEveryProtocolMayFollowAPROXYHeader(t *testing.T) {
	_, send := start(t, Config{Balancers: balancers, HandshakeTimeout: time.Hour})
	for opening, want := range openings() {
		for _, before := range []string{"", header(1, "192.0.2.1:9", ""), header(2, "192.0.2.1:9", "")} {
			c := send("")
			for i := range len(before) {
				must(c.Write([]byte{before[i]}))
			}
			io.WriteString(c, opening)
			c.CloseWrite()
			if got := rest(t, c); got != want+"|"+opening {
				t.Errorf("%s after %q: got %q", want, before, got)
			}
		}
	}
}

func TestOnlyABalancerNamesItsClient(t *testing.T) {
	s := New(Config{Balancers: balancers, HandshakeTimeout: time.Hour, Plain: func(_ context.Context, c *Conn) {
		defer c.Close()
		io.Copy(io.Discard, c)
		fmt.Fprint(c, c.Source(), " ", c.RemoteAddr(), " ", c.Local())
	}, PlainMagic: magic})
	ln := must(Listen(t.Context(), "127.0.0.1:0"))
	go s.Serve(ln)
	t.Cleanup(func() { ln.Close(); s.Close() })
	const own, v4 = "the socket's own", "192.0.2.1:9 192.0.2.1:9 198.51.100.1:443"
	for _, c := range []struct{ from, sent, want string }{
		{"127.0.0.1", "PROXY TCP4 192.0.2.1 198.51.100.1 9 443\r\n", v4},
		{"127.0.0.1", header(2, "[::ffff:192.0.2.1]:9", "198.51.100.1:443"), v4},
		{"127.0.0.1", header(2, "[2001:db8::1]:9", "198.51.100.1:443"), "[2001:db8::1]:9 [2001:db8::1]:9 [::]:443"},
		{"127.0.0.1", header(1, "192.0.2.1:9", "[2001:db8::2]:443"), "192.0.2.1:9 192.0.2.1:9 0.0.0.0:443"},
		{"127.0.0.1", header(1, "", ""), own},
		{"127.0.0.1", header(2, "", ""), own},
		{"127.0.0.1", "", own},
		{"127.0.0.1", strings.Repeat(header(1, "192.0.2.1:9", ""), 2), ""},
		{"127.0.0.1", "PROXY TCP4 nobody\r\n", ""},
		{"127.0.0.1", "PROXY " + strings.Repeat("a", maxOriginV1), ""},
		{"127.0.0.1", originV2 + "\x21\x11\xff\xff", ""},
		{"127.0.0.2", header(1, "192.0.2.1:9", ""), ""},
		{"127.0.0.2", header(2, "192.0.2.1:9", ""), ""},
		{"127.0.0.2", "", own},
	} {
		dialer := net.Dialer{LocalAddr: &net.TCPAddr{IP: net.ParseIP(c.from)}}
		conn := must(dialer.Dial("tcp", ln.Addr().String())).(*net.TCPConn)
		conn.SetDeadline(time.Now().Add(time.Minute))
		io.WriteString(conn, c.sent+magic)
		if c.want != "" {
			conn.CloseWrite()
		}
		if c.want == own {
			c.want = fmt.Sprint(conn.LocalAddr(), " ", conn.LocalAddr(), " ", conn.RemoteAddr())
		}
		if got := rest(t, conn); got != c.want {
			t.Errorf("%q from %s: got %q, want %q", c.sent, c.from, got, c.want)
		}
		conn.Close()
	}
}

func FuzzParseOrigin(f *testing.F) {
	f.Add([]byte(header(1, "192.0.2.1:9", "")))
	f.Add([]byte(header(2, "[2001:db8::1]:9", "")))
	f.Fuzz(func(t *testing.T, head []byte) {
		if o, size, err := parseOrigin(head); err == nil && (size > len(head) || o.source.IsValid() != o.local.IsValid()) {
			t.Errorf("%q gives %+v and the size %d", head, o, size)
		}
	})
}
