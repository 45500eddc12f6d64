package conf

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/goccy/go-yaml/ast"

	"github.com/zerokeeper/zero/transport/literal"
)

const (
	// maxAllUsers bounds the users of all entries together.
	maxAllUsers = 20_000
	maxNetworks = 64
)

// NoNetwork is the value of networks that admits no client. It uses no key of its own, so every program that reads networks
// enforces it, and a standby site takes it over with a user's other keys.
const NoNetwork = "0.0.0.0/32"

// Removed reports whether the entry only keeps its name out, so that the servers' account does not log in by server_accounts.
func (u User) Removed() bool { return u.Networks == NoNetwork }

// texts returns the entries of a comma list in text, or of a list of such texts.
func (m *mapping) texts(name string, limit int) (all []string) {
	n, ok := m.node(name)
	if !ok {
		return nil
	}
	values := []ast.Node{n}
	if seq, is := n.(*ast.SequenceNode); is {
		values = seq.Values
	}
	for _, value := range values {
		s, is := value.(*ast.StringNode)
		if !is {
			m.errorf(positionOf(value), m.keyPath(name), "must be text or a list of text, not %s%s", describe(value), quoteHint(value))
			return nil
		}
		entries, err := literal.List(s.Value)
		if err != nil {
			m.errorf(positionOf(value), m.keyPath(name), "%s", err)
			return nil
		}
		all = append(all, entries...)
	}
	if len(all) == 0 || len(all) > limit {
		m.fail(name, "has %d entries; must have 1 to %d, or be left out", len(all), limit)
		return nil
	}
	return all
}

// userNames returns the users that an entry stands for.
func (m *mapping) userNames(u User) []string {
	if !u.Listed {
		return []string{u.Name}
	}
	if m.has("name") {
		m.fail("names", "there is name beside it; give one of them")
	}
	names := m.texts("names", maxAllUsers)
	for i, name := range names {
		if name == "" || len(name) > MaxUserName || !utf8.ValidString(name) || !isPrintable(name) || strings.ContainsAny(name, " \u00a0") {
			m.fail("names", "entry %d must be %s", i+1, userRange)
			return nil
		}
	}
	return names
}

// access reads the keys that say with what, and from where, a user logs in.
func (p *reader) access(m *mapping, u *User) {
	u.Listed, u.PasswordHashed = m.has("names"), m.boolean("password_hashed").or(false)
	p.routing = p.routing || m.has("password_hashed")
	u.SecondPassword, _ = m.password("second_password", p.opts.Dev)
	if u.Listed && !u.ServerOwned && (u.Password.Literal() || u.SecondPassword != "" && u.SecondPassword.Literal()) {
		m.fail("names", "needs references to tables of passwords, such as ${file:/etc/zero/users}")
	}
	var networks []string
	for i, text := range m.texts("networks", maxNetworks) {
		network, err := parseNetwork(text)
		if err != nil {
			m.fail("networks", "entry %d %s", i+1, err)
		}
		networks = append(networks, network)
	}
	slices.Sort(networks)
	u.Networks = strings.Join(slices.Compact(networks), ",")
}

func parseNetwork(text string) (string, error) {
	if text == "socket" {
		return text, nil
	}
	network, err := netip.ParsePrefix(text)
	if address, bad := netip.ParseAddr(text); bad == nil && address.Zone() == "" {
		network, err = netip.PrefixFrom(address, address.BitLen()), nil
	}
	switch {
	case err != nil:
		return "", fmt.Errorf("must be an address, a network such as 10.0.0.0/24, or socket; names and %% are not allowed")
	case network.Addr().Is4In6():
		return "", fmt.Errorf("is an IPv4 address written for IPv6; write it as 10.0.0.0/24")
	case network != network.Masked():
		return "", fmt.Errorf("has bits beyond its mask; write %s or %s", network.Masked(), network.Addr())
	}
	return network.String(), nil
}

// hasUserKeys reports whether the configuration uses a key about users that keepers below feature level 13 cannot parse.
func (c *Config) hasUserKeys() bool {
	return slices.ContainsFunc(c.HostGroups, func(g HostGroup) bool { return g.ClientAddress }) ||
		slices.ContainsFunc(c.Users, func(u User) bool { return u.Listed || u.PasswordHashed || u.SecondPassword != "" || u.Networks != "" })
}
