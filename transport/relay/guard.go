package relay

import (
	"errors"
	"fmt"
	"net/netip"
	"slices"
)

// ErrForbidden means that a [Guard] refuses an address.
var ErrForbidden = errors.New("forbidden target")

var (
	// metadata lists the cloud metadata services outside the link-local networks: Alibaba, Azure, Oracle, AWS, Google.
	metadata = prefixes("100.100.100.200/32", "168.63.129.16/32", "192.0.0.192/32", "fd00:ec2::/32", "fd20:ce::254/128")
	reserved = prefixes("0.0.0.0/8", "255.255.255.255/32")
	// embedding lists the IPv6 networks whose last four bytes are an IPv4 address: compatible, translated, NAT64.
	embedding = prefixes("::/96", "::ffff:0:0:0/96", "64:ff9b::/96", "64:ff9b:1::/48")
)

func prefixes(texts ...string) (list []netip.Prefix) {
	for _, text := range texts {
		list = append(list, netip.MustParsePrefix(text))
	}
	return list
}

// Within reports whether one of the networks contains the address. It ignores zones and IPv4 mapping.
func Within(networks []netip.Prefix, a netip.Addr) bool {
	a = bare(a)
	return slices.ContainsFunc(networks, func(p netip.Prefix) bool { return p.Contains(a) })
}

func bare(a netip.Addr) netip.Addr { return a.Unmap().WithZone("") }

// Guard keeps relays away from addresses that trust their local callers.
// In Own and Internal, an unspecified address stands for every loopback address.
type Guard struct {
	Allow    []netip.Prefix   // exceptions
	Own      []netip.AddrPort // the relay's own ports, refused without exception
	Internal []netip.AddrPort // other ports of the cluster
}

// Check returns ErrForbidden for Own and for the unspecified address. Outside Allow, Check also refuses Internal and
// all loopback, link-local, metadata, multicast and reserved addresses.
func (g Guard) Check(target netip.AddrPort) error {
	a := bare(target.Addr())
	same := func(p netip.AddrPort) bool {
		b := bare(p.Addr())
		return p.Port() == target.Port() && (b == a || b.IsUnspecified() && a.IsLoopback())
	}
	var kind string
	switch {
	case !a.IsValid() || a.IsUnspecified():
		kind = "no host's address"
	case slices.ContainsFunc(g.Own, same):
		kind = "the relay's own port"
	case Within(g.Allow, a):
	case slices.ContainsFunc(g.Internal, same):
		kind = "a port of this cluster"
	default:
		kind = special(a)
	}
	if kind == "" {
		return nil
	}
	return fmt.Errorf("%w: %s is %s", ErrForbidden, target, kind)
}

// special describes an address that needs an exception, and returns "" for others.
func special(a netip.Addr) string {
	switch {
	case a.IsLoopback():
		return "a loopback address"
	case a.IsLinkLocalUnicast():
		return "a link-local address"
	case a.IsMulticast():
		return "a multicast address"
	case Within(metadata, a):
		return "a cloud's metadata service"
	case Within(reserved, a):
		return "a reserved address"
	case Within(embedding, a):
		b := a.As16()
		return special(netip.AddrFrom4([4]byte(b[12:])))
	}
	return ""
}
