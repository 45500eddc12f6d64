package relay

import (
	"errors"
	"net"
	"net/netip"
	"strings"
	"testing"
)

// Check is pure, so this test sends no packet.
func TestGuard(t *testing.T) {
	g := Guard{
		Own:      []netip.AddrPort{netip.MustParseAddrPort("[::]:4885"), netip.MustParseAddrPort("10.0.0.1:4885")},
		Internal: []netip.AddrPort{netip.MustParseAddrPort("[::ffff:10.0.0.2]:7001")},
	}
	open := g
	open.Allow = prefixes("0.0.0.0/0", "::/0")
	for _, c := range []struct {
		targets           string
		refused, evenOpen bool
	}{
		{"10.0.0.1:80 10.0.0.2:4885 [2001:db8::1]:80 [fd00::1]:80 [::ffff:192.0.2.1]:80 [64:ff9b::192.0.2.1]:80", false, false},
		{`127.0.0.1:80 127.9.9.9:80 [::1]:80 [::1%lo]:80 [::ffff:7f00:1]:80 [::127.0.0.1]:80 169.254.169.254:80 [::ffff:169.254.169.254]:80
		  [64:ff9b::a9fe:a9fe]:80 [fe80::1%eth0]:80 [fd00:ec2::254%eth0]:80 100.100.100.200:80 168.63.129.16:80 224.0.0.1:80 [ff02::1]:80
		  0.1.2.3:80 255.255.255.255:80 10.0.0.2:7001`, true, false},
		{"0.0.0.0:80 [::]:80 [::%lo]:80 [::ffff:0.0.0.0]:80 127.0.0.2:4885 [::1]:4885 [::ffff:10.0.0.1]:4885", true, true},
	} {
		for text := range strings.FieldsSeq(c.targets) {
			a := netip.MustParseAddrPort(text)
			if errors.Is(g.Check(a), ErrForbidden) != c.refused || errors.Is(open.Check(a), ErrForbidden) != c.evenOpen {
				t.Errorf("%s: by default %v; with all networks allowed %v", text, g.Check(a), open.Check(a))
			}
		}
	}
}

func TestDialChecksTheResolvedAddress(t *testing.T) {
	ln := must(net.Listen("tcp", "127.0.0.1:0"))
	defer ln.Close()
	_, port, _ := net.SplitHostPort(ln.Addr().String())
	for _, host := range []string{"localhost", "127.0.0.1", "::ffff:127.0.0.1"} {
		address := net.JoinHostPort(host, port)
		if _, err := Dial(t.Context(), "tcp4", address, Guard{}.Check); !errors.Is(err, ErrForbidden) {
			t.Errorf("%s: %v", host, err)
		}
		must(Dial(t.Context(), "tcp4", address, Guard{Allow: prefixes("127.0.0.1/32")}.Check)).Close()
	}
}
