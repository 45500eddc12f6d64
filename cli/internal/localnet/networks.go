package localnet

import (
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strings"
)

// Networks contain the host's own addresses at which a port answers, besides loopback. Without any, it answers at all.
type Networks []netip.Prefix

var loopback = Networks{netip.MustParsePrefix("127.0.0.0/8"), netip.MustParsePrefix("::1/128")}

// Parse reads networks such as 10.0.0.0/8.
func Parse(texts []string) (list Networks, _ error) {
	for _, text := range texts {
		network, err := netip.ParsePrefix(text)
		if err != nil {
			return nil, fmt.Errorf("%q: want a network such as 10.0.0.0/8, or 192.0.2.7/32 for one address", text)
		}
		list = append(list, network.Masked())
	}
	return list, nil
}

// Contain reports whether one of the networks has the address.
func (n Networks) Contain(ip netip.Addr) bool {
	return slices.ContainsFunc(n, func(p netip.Prefix) bool { return p.Contains(ip.Unmap().WithZone("")) })
}

// Restrict limits the listener of an address without a host, such as :6033. It closes other connections before a byte
// is read or written. A socket filter could drop them unanswered, but newer kernels demand a privilege for that.
func (n Networks) Restrict(address string, ln net.Listener) net.Listener {
	if len(n) == 0 || !strings.HasPrefix(address, ":") {
		return ln
	}
	return &closing{ln, slices.Concat(loopback, n)}
}

type closing struct {
	net.Listener
	served Networks
}

// serves lets the listener add an address of its own.
func (l closing) serves(ip netip.Addr) bool {
	own, ok := l.Listener.(interface{ Serves(netip.Addr) bool })
	return l.served.Contain(ip) || ok && own.Serves(ip)
}

func (l closing) Accept() (net.Conn, error) {
	for {
		conn, err := l.Listener.Accept()
		if err != nil {
			return nil, err
		}
		if local, ok := conn.LocalAddr().(*net.TCPAddr); ok && l.serves(local.AddrPort().Addr()) {
			return conn, nil
		}
		_ = conn.Close() // nothing was read or written
	}
}
