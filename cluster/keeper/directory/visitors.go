package directory

import (
	"net/netip"
	"strings"

	"github.com/zerokeeper/zero/transport/api"
)

const maxNetworks = 64 // of one service or transfer

// canonicalNetworks checks the permitted sources of a service or a transfer.
func canonicalNetworks(owner string, texts []string) (networks []string, err error) {
	if len(texts) > maxNetworks {
		return nil, bad("the %s permits %d networks: want at most %d", owner, len(texts), maxNetworks)
	}
	for _, text := range texts {
		network, err := netip.ParsePrefix(text)
		if ip, notIP := netip.ParseAddr(text); notIP == nil {
			network, err = ip.Prefix(ip.BitLen())
		}
		if err != nil || network.Addr().Is4In6() { // proxies compare unmapped sources
			return nil, bad("network %.80q: want a form such as 10.0.0.0/8, 10.1.2.3 or fd00::/8", text)
		}
		networks = append(networks, network.Masked().String())
	}
	return networks, nil
}

func checkProxyProtocol(version int) error {
	if version < 0 || version > 2 {
		return bad("PROXY protocol version %d: want 1, 2, or 0 for none", version)
	}
	return nil
}

// visitorRules checks a transfer's rules for visitors, and returns the canonical AllowFrom.
func visitorRules(t api.TransferSpec) (allowFrom string, err error) {
	if t.ProxyProtocol != 0 && (t.Kind == api.TransferUDP || t.Kind == api.TransferSOCKS5) {
		return "", bad("a %s port forward sends no PROXY header: only tcp, http and tls do", t.Kind)
	}
	if err := checkProxyProtocol(t.ProxyProtocol); err != nil || t.AllowFrom == "" {
		return "", err
	}
	networks, err := canonicalNetworks("transfer", strings.Split(t.AllowFrom, ","))
	return strings.Join(networks, ","), err
}

// withhold hides the transfers whose rules an older node would ignore. That node then refuses their visitors.
func (f *Feature) withhold(u *update, node string) {
	var example string
	hidden := 0
	for id, t := range u.Transfers {
		if t != nil && t.HasVisitorRules() {
			u.Transfers[id], example = nil, id
			hidden++
		}
	}
	if hidden > 0 {
		f.env.Log.Warn("a node is too old for --allow-from and --proxy-protocol, and serves no port forward that has them: upgrade the node",
			"node", node, "transfers", hidden, "example", example)
	}
}
