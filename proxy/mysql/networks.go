package mysql

import (
	"fmt"
	"net/netip"
	"strings"
)

// ParseNetworks reads a list of networks and addresses.
func ParseNetworks(list []string) ([]netip.Prefix, error) {
	var networks []netip.Prefix
	for _, text := range list {
		if address, err := netip.ParseAddr(text); err == nil {
			networks = append(networks, netip.PrefixFrom(address, address.BitLen()))
			continue
		}
		network, err := netip.ParsePrefix(text)
		if err != nil {
			return nil, fmt.Errorf("%q: want an address or a network, such as 10.0.0.0/24", text)
		}
		networks = append(networks, network.Masked())
	}
	return networks, nil
}

// admits reports whether the user may connect from an address. An entry that cannot be read admits nobody.
func (u User) admits(from netip.AddrPort) bool {
	if u.Networks == "" {
		return true
	}
	for entry := range strings.SplitSeq(u.Networks, ",") {
		network, err := netip.ParsePrefix(entry)
		removed := network.IsSingleIP() && network.Addr().IsUnspecified() // conf.NoNetwork, which a PROXY header could match
		if err == nil && !removed && network.Contains(from.Addr()) || entry == "socket" && !from.IsValid() {
			return true
		}
	}
	return false
}

// CloseStrangers ends every session whose address its user's networks do not admit any more, or whose account of the servers
// may no longer log in. It returns their number. Call it after the Directory has changed.
func (srv *Server) CloseStrangers() int {
	return srv.endWhere(stopRemoved, func(s *session) bool {
		now, ok := srv.entryOf(&s.user)
		dismissed := s.user.pass != nil && now.HostGroup != s.user.HostGroup
		return dismissed || ok && !now.admits(s.user.from)
	})
}
