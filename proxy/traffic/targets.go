package traffic

import (
	"context"
	"fmt"
	"net"
	"net/netip"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/zerokeeper/zero/transport/relay"
	"github.com/zerokeeper/zero/transport/wait"
)

const (
	refreshEvery  = 10 * time.Second
	lookupTimeout = time.Second
)

// Targets keeps a [relay.Guard] current while this host's addresses and the keepers' names change.
// Own and Internal hold host:port. A wildcard stands for every address of this host.
type Targets struct {
	Allow         []netip.Prefix
	Own, Internal []string
	Logger        hclog.Logger

	known map[string][]netip.AddrPort // the last good answers
	guard atomic.Pointer[relay.Guard]
}

// Check is [relay.Guard.Check]. Call Refresh first.
func (t *Targets) Check(target netip.AddrPort) error { return t.guard.Load().Check(target) }

// Run calls Refresh regularly until ctx ends.
func (t *Targets) Run(ctx context.Context) {
	for wait.Sleep(ctx, refreshEvery) {
		t.Refresh(ctx)
	}
}

// Refresh resolves all addresses. An address that does not resolve keeps its last answer.
func (t *Targets) Refresh(ctx context.Context) {
	if t.known == nil {
		t.known = make(map[string][]netip.AddrPort)
	}
	all := func(addresses []string) (list []netip.AddrPort) {
		for _, address := range addresses {
			found, err := addressesOf(ctx, address)
			if _, tried := t.known[address]; err == nil || !tried {
				t.known[address] = found
				if err != nil {
					t.Logger.Warn("the target guard cannot fully protect an address until it resolves", "address", address, "error", err)
				}
			}
			list = append(list, t.known[address]...)
		}
		return list
	}
	t.guard.Store(&relay.Guard{Allow: t.Allow, Own: all(t.Own), Internal: all(t.Internal)})
}

// addressesOf may return some addresses together with an error.
func addressesOf(ctx context.Context, address string) (list []netip.AddrPort, err error) {
	ctx, cancel := context.WithTimeout(ctx, lookupTimeout)
	defer cancel()
	host, service, err := net.SplitHostPort(address)
	if err != nil {
		return nil, err
	}
	port, err := net.DefaultResolver.LookupPort(ctx, "tcp", service)
	if err != nil {
		return nil, err
	}
	var hosts []netip.Addr
	if host == "" || net.ParseIP(host).IsUnspecified() {
		hosts, err = localAddresses()
	} else {
		hosts, err = net.DefaultResolver.LookupNetIP(ctx, "ip", host)
	}
	for _, a := range hosts {
		list = append(list, netip.AddrPortFrom(a, uint16(port)))
	}
	return list, err
}

func localAddresses() ([]netip.Addr, error) {
	list := []netip.Addr{netip.IPv4Unspecified()} // to a guard, every loopback address
	assigned, err := net.InterfaceAddrs()
	if err != nil {
		return list, fmt.Errorf("list this host's addresses: %w", err)
	}
	for _, a := range assigned {
		if network, err := netip.ParsePrefix(a.String()); err == nil {
			list = append(list, network.Addr())
		}
	}
	return list, nil
}
