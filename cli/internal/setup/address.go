package setup

import (
	"context"
	"fmt"
	"net"
	"net/netip"
	"os"
	"slices"
	"strings"

	"github.com/zerokeeper/zero/cli/internal/localnet"
	"github.com/zerokeeper/zero/cli/internal/serviceaddress"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/conf"
	"github.com/zerokeeper/zero/transport/resolve"
)

// spellAddress checks --address, and spells it as a configuration does.
func spellAddress(given string) (string, error) {
	server, err := conf.ParseDatasource(net.JoinHostPort(strings.TrimSuffix(given, "."), "1"))
	ip := net.ParseIP(server.Host)
	if err != nil || ip != nil && !ip.IsGlobalUnicast() || slices.Contains(strings.Split(server.Host, "."), "localhost") {
		return "", refuse("--address %q: want the IP address or DNS name at which the other hosts reach this one, without a port", given)
	}
	return server.Host, nil
}

// place is where a host is in its networks.
type place struct {
	host     string         // an IP address or a name
	chosen   []netip.Prefix // the addresses that host stands for, with their subnets; IPv4 first
	others   []netip.Addr   // the host's further addresses
	loopback bool           // on the host itself the name leads to loopback, as Debian's 127.0.1.1 does
}

func (p place) ip() netip.Addr { return p.chosen[0].Addr() }

// findPlace checks --address, which may be empty, against the host. An address that it had before is none of the others.
func findPlace(ctx context.Context, given string, former ...string) (place, error) {
	addresses, err := serviceaddress.HostAddresses()
	if err != nil {
		return place{}, err
	}
	var answer resolve.Answer
	if given != "" && net.ParseIP(given) == nil {
		ctx, cancel := context.WithTimeout(ctx, requestTimeout)
		defer cancel()
		if answer, err = resolve.Lookup(ctx, given); err != nil {
			return place{}, refuse("--address: %w: every host must find that name in DNS or /etc/hosts", err)
		}
	}
	p, err := placeOf(given, answer.Addrs, addresses)
	p.others = slices.DeleteFunc(p.others, func(ip netip.Addr) bool { return slices.Contains(former, ip.String()) })
	return p, err
}

// placeOf is findPlace once a name is resolved.
func placeOf(given string, resolved []netip.Addr, addresses []net.Addr) (place, error) {
	p := place{host: given, loopback: slices.ContainsFunc(resolved, netip.Addr.IsLoopback)}
	meant := slices.DeleteFunc(slices.Clone(resolved), func(ip netip.Addr) bool { return !ip.IsGlobalUnicast() })
	switch {
	case len(resolved) == 0:
		ip, err := chooseAddress(given, addresses)
		if err != nil {
			return p, err
		}
		p.host, meant = ip, []netip.Addr{netip.MustParseAddr(ip)}
	case len(meant) == 0:
		ip, err := chooseAddress("", addresses)
		if err != nil {
			return p, refuse("%s is %s on this host, which does not tell which of its addresses is meant: give the name that address in /etc/hosts", given, resolved[0])
		}
		meant = []netip.Addr{netip.MustParseAddr(ip)}
	}
	for _, a := range addresses {
		switch subnet, err := netip.ParsePrefix(a.String()); {
		case err != nil || !subnet.Addr().IsGlobalUnicast():
		case slices.Contains(meant, subnet.Addr()):
			p.chosen = append(p.chosen, subnet)
		default:
			p.others = append(p.others, subnet.Addr())
		}
	}
	if len(p.chosen) == 0 {
		return p, refuse("%s has the addresses %v, and this host has %v: correct --address, or the name's entry in DNS", given, meant, p.others)
	}
	slices.SortFunc(p.chosen, func(a, b netip.Prefix) int { return a.Addr().Compare(b.Addr()) })
	return p, nil
}

// settleAt makes a place that of the host, and of its server if that is known.
func (h *host) settleAt(p place) {
	h.place, h.IP, h.Networks = p, p.host, localnet.Around(p.chosen, p.others)
	if h.Server == nil {
		return
	}
	h.Server.Locate(p.host, p.ip(), p.others)
	if h.Server.Confined() {
		h.result.note("The server does not listen on this host's other addresses. If %s changes, it starts again after `zeroctl setup --address`.", p.ip())
	}
	if p.loopback && h.has(api.RoleProxy) {
		h.result.note("%s is a loopback address in this host's /etc/hosts, so accounts must admit this host's proxy from 127.0.0.1, as those at '%%' do.", p.host)
	}
	if h.cannotDonate(p.host) {
		h.result.note("%s: give a DNS name as --address.", noCloneOverIPv6)
	}
}

const noCloneOverIPv6 = "MySQL clones from no server that is known by an IPv6 address"

func (h *host) cannotDonate(host string) bool {
	return h.Server.Found.Flavor() == api.FlavorMySQL && strings.Contains(host, ":")
}

// locateServer takes the host's name for a new server that needs one, if the operator has chosen nothing and the name fits.
func (h *host) locateServer(ctx context.Context) {
	p := h.place
	if name, err := os.Hostname(); err == nil && h.guessed && h.cannotDonate(p.host) && h.Server.Found.Empty() {
		if named, err := findPlace(ctx, strings.ToLower(name)); err == nil && named.ip() == p.ip() {
			p = named
			h.result.note("%s, so the other hosts must resolve the name %s.", noCloneOverIPv6, p.host)
		}
	}
	h.settleAt(p)
}

// bind returns the address at which one of defaultPorts is opened. Networks limit one without a host.
func (r *record) bind(port string) string {
	if len(r.Networks) == 0 { // an earlier release has begun this record
		return r.listen(port)
	}
	return fmt.Sprint(":", r.port(port))
}
