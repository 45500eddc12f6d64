package localnet

import (
	"fmt"
	"io"
	"net"
	"net/netip"
	"strings"
	"testing"
)

func TestAround(t *testing.T) {
	const otherPrivate = "172.16.0.0/12 192.168.0.0/16 100.64.0.0/10"
	for _, c := range []struct{ chosen, others, want string }{
		{"10.0.0.1/24", "192.0.2.1 2001:db8::1", "10.0.0.0/8 " + otherPrivate},
		{"10.0.0.1/24", "10.9.0.1 10.0.0.100", otherPrivate + " 10.0.0.0/24"},
		{"192.0.2.1/24", "2001:db8::1", "0.0.0.0/0"},
		{"192.0.2.1/24", "198.51.100.1", "192.0.2.0/24"},
		{"192.0.2.1/24", "192.0.2.2", "192.0.2.1/32"},
		{"fd00::1/64", "2001:db8::1", "fc00::/7"},
	} {
		var others []netip.Addr
		for ip := range strings.FieldsSeq(c.others) {
			others = append(others, netip.MustParseAddr(ip))
		}
		if got := fmt.Sprint(Around([]netip.Prefix{netip.MustParsePrefix(c.chosen)}, others)); got != "["+c.want+"]" {
			t.Errorf("%+v: %s", c, got)
		}
	}
}

func TestOnlyServedAddressesAnswer(t *testing.T) {
	for network, want := range map[string]string{"127.0.0.0/31": "hello", "127.0.0.2/31": "", "::/0": ""} {
		ln, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { ln.Close() })
		go func() {
			if conn, err := (&closing{ln, Networks{netip.MustParsePrefix(network)}}).Accept(); err == nil {
				fmt.Fprint(conn, "hello")
				conn.Close()
			}
		}()
		conn, err := net.Dial("tcp", ln.Addr().String())
		if err != nil {
			t.Fatal(err)
		}
		if said, err := io.ReadAll(conn); err != nil || string(said) != want {
			t.Errorf("%s: %q, %v", network, said, err)
		}
		conn.Close()
	}
}
