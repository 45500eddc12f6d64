package localnet

import (
	"net/netip"
	"slices"
)

var private = Networks{
	netip.MustParsePrefix("10.0.0.0/8"), netip.MustParsePrefix("172.16.0.0/12"), netip.MustParsePrefix("192.168.0.0/16"),
	netip.MustParsePrefix("100.64.0.0/10"), netip.MustParsePrefix("fc00::/7"),
}

// Public reports whether the internet may route to an address.
func Public(ip netip.Addr) bool { return !private.Contain(ip) }

// Around returns wide networks around the chosen addresses, each given with its subnet, that leave the host's others out.
// A private address never opens a public one. It opens another in its own subnet, which may be a floating one.
func Around(chosen []netip.Prefix, others []netip.Addr) (list Networks) {
	for _, subnet := range chosen {
		ip, wide := subnet.Addr(), private
		if Public(ip) {
			wide = Networks{netip.PrefixFrom(ip, 0).Masked()}
		}
		for _, network := range wide {
			if network.Addr().Is4() == ip.Is4() && !slices.ContainsFunc(others, network.Contains) && !slices.Contains(list, network) {
				list = append(list, network)
			}
		}
		switch {
		case list.Contain(ip):
		case Public(ip) && slices.ContainsFunc(others, subnet.Contains):
			list = append(list, netip.PrefixFrom(ip, ip.BitLen()))
		default:
			list = append(list, subnet.Masked())
		}
	}
	return list
}
