package localnet

import (
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"os"
	"strings"
	"testing"
	"time"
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
	for _, inKernel := range []bool{false, true} {
		for network, want := range map[string]bool{"127.0.0.0/31": true, "0.0.0.0/0": true, "127.0.0.2/31": false, "::/0": false} {
			t.Run(fmt.Sprint(network, " ", inKernel), func(t *testing.T) {
				ln, err := net.Listen("tcp", "127.0.0.1:0")
				if err != nil {
					t.Fatal(err)
				}
				defer ln.Close()
				served := Networks{netip.MustParsePrefix("::1/128"), netip.MustParsePrefix(network)}
				if !inKernel {
					ln = closing{ln, served}
				} else if err := attachFilter(ln, served); errors.Is(err, errors.ErrUnsupported) || errors.Is(err, os.ErrPermission) {
					t.Skip(err)
				} else if err != nil {
					t.Fatal(err)
				}
				if got := greets(ln, want); got != want {
					t.Errorf("the port answers: %v", got)
				}
			})
		}
	}
}

func greets(ln net.Listener, expected bool) bool {
	go func() {
		if conn, err := ln.Accept(); err == nil {
			fmt.Fprint(conn, "hello")
			conn.Close()
		}
	}()
	patience := 100 * time.Millisecond // a dropped packet has no other sign
	if expected {
		patience = time.Minute
	}
	conn, err := net.DialTimeout("tcp", ln.Addr().String(), patience)
	if err != nil {
		return false
	}
	defer conn.Close()
	said, _ := io.ReadAll(conn)
	return len(said) > 0
}
