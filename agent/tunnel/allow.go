package tunnel

import (
	"context"
	"fmt"
	"math"
	"net"
	"net/netip"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/zerokeeper/zero/transport/relay"
)

// policy is what the client's owner allows the nodes to ask for.
type policy struct {
	targets []rule
	listens []netip.Prefix
}

// rule allows a range of ports, on a network or else under a name.
type rule struct {
	network   netip.Prefix
	name      string
	low, high uint16
}

// hostName wants a letter in the last label, so that a mistyped address is no name.
var hostName = regexp.MustCompile(`^([a-z0-9_-]+\.)*[0-9_-]*[a-z][a-z0-9_-]*$`)

func parsePolicy(targets, listens []string) (p policy, err error) {
	for _, text := range targets {
		r, ok := parseRule(text)
		if !ok {
			return p, fmt.Errorf("the allowed target %q is not valid: want a form like 127.0.0.1:22, 10.0.0.0/8:*, [::1]:80-89 or db1:3306", text)
		}
		p.targets = append(p.targets, r)
	}
	for _, text := range listens {
		network := parseNetwork(text)
		if !network.IsValid() {
			return p, fmt.Errorf("the allowed listen address %q is not valid: want a form like 10.0.0.5, 10.0.0.0/8 or 0.0.0.0", text)
		}
		p.listens = append(p.listens, network)
	}
	return p, nil
}

func parseRule(text string) (r rule, ok bool) {
	host, ports, _ := net.SplitHostPort(text)
	switch low, high, isRange := strings.Cut(ports, "-"); {
	case ports == "*":
		r.low, r.high = 1, math.MaxUint16
	case isRange:
		r.low, r.high = parsePort(low), parsePort(high)
	default:
		r.low, r.high = parsePort(ports), parsePort(ports)
	}
	if r.network = parseNetwork(host); !r.network.IsValid() {
		r.name = canonical(host)
	}
	return r, r.low > 0 && r.low <= r.high && (r.network.IsValid() || hostName.MatchString(r.name))
}

// parsePort returns 0 for bad text.
func parsePort(text string) uint16 {
	port, err := strconv.ParseUint(text, 10, 16)
	if err != nil {
		return 0
	}
	return uint16(port)
}

// parseNetwork also takes a single address. It returns an invalid prefix for bad text.
func parseNetwork(text string) netip.Prefix {
	if a, err := netip.ParseAddr(text); err == nil {
		return netip.PrefixFrom(a.Unmap(), a.Unmap().BitLen())
	}
	network, _ := netip.ParsePrefix(text)
	return network.Masked()
}

func canonical(host string) string { return strings.ToLower(strings.TrimSuffix(host, ".")) }

// guarded reports whether the address trusts local callers, as loopback and metadata addresses do.
func guarded(a netip.Addr) bool { return relay.Guard{}.Check(netip.AddrPortFrom(a, 0)) != nil }

// permits judges the address that host resolved to. Neither a name nor a wide network opens a guarded address.
func (r rule) permits(host string, target netip.AddrPort) bool {
	a, base := target.Addr(), r.network.Addr()
	switch {
	case target.Port() < r.low || target.Port() > r.high:
		return false
	case r.name == "localhost":
		return a.IsLoopback()
	case r.name != "":
		return r.name == canonical(host) && !guarded(a)
	}
	return r.network.Contains(a) && (!guarded(a) || guarded(base) && !base.IsUnspecified())
}

// excludes reports whether dial refuses an address, whatever its name resolves to. The empty address stands for every target.
func (p policy) excludes(address string) bool {
	host, portText, _ := net.SplitHostPort(address)
	port := parsePort(portText)
	if port == 0 {
		return len(p.targets) == 0
	}
	literal, err := netip.ParseAddr(host)
	return !slices.ContainsFunc(p.targets, func(r rule) bool {
		if err == nil {
			return r.permits(host, netip.AddrPortFrom(literal.Unmap().WithZone(""), port))
		}
		return r.low <= port && port <= r.high && (r.name == "" || r.name == "localhost" || r.name == canonical(host))
	})
}

// dial connects to an allowed target. It returns relay.ErrForbidden for any other.
func (p policy) dial(ctx context.Context, network, address string) (net.Conn, error) {
	if len(p.targets) == 0 {
		return nil, fmt.Errorf("%w: %s is not allowed, because the target client's allow-list is empty", relay.ErrForbidden, address)
	}
	host, _, err := net.SplitHostPort(address)
	if err != nil || network != "tcp" && network != "udp" {
		return nil, fmt.Errorf("%w: %q over %q is no TCP or UDP address", relay.ErrForbidden, address, network)
	}
	return relay.Dial(ctx, network, address, func(target netip.AddrPort) error {
		if slices.ContainsFunc(p.targets, func(r rule) bool { return r.permits(host, target) }) {
			return nil
		}
		return fmt.Errorf("%w: %s is not on the target client's allow-list", relay.ErrForbidden, target)
	})
}

// listenAddress resolves an address that the client may listen on. An allowed wildcard address allows every address.
func (p policy) listenAddress(ctx context.Context, address string) (netip.Addr, string, error) {
	host, port, err := net.SplitHostPort(address)
	found := []netip.Addr{netip.IPv6Unspecified()}
	if literal, _ := netip.ParseAddr(host); literal.IsValid() {
		found[0] = literal // the resolver would add 0.0.0.0 to ::
	} else if host != "" {
		found, err = net.DefaultResolver.LookupNetIP(ctx, "ip", host)
	}
	if err != nil {
		return netip.Addr{}, "", err
	}
	// IPv4 goes first, as in net.Listen.
	a := found[max(0, slices.IndexFunc(found, func(a netip.Addr) bool { return a.Unmap().Is4() }))].Unmap()
	wildcard := func(network netip.Prefix) bool { return network.Addr().IsUnspecified() }
	if !a.IsLoopback() && !relay.Within(p.listens, a) && !slices.ContainsFunc(p.listens, wildcard) {
		err = fmt.Errorf("%s is not a loopback address: permit it with the client's allow-listen flag", a)
	}
	return a, port, err
}
