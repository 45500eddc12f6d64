package accounts

import (
	"net/netip"
	"slices"
	"strings"
)

// Origin is where a connection comes from.
type Origin struct {
	Addr netip.Addr
	// Name is the host's name, confirmed by a forward lookup. Empty means unknown, because the server may know one.
	Name string
	// Nameless is set if the server itself has found no name.
	Nameless bool
}

// match says whether a host of the grant tables covers an Origin.
type match int

const (
	no match = iota
	maybe
	yes
)

func (l *List) match(host string, o Origin) match {
	host = strings.ToLower(host)
	if base, mask, masked := strings.Cut(host, "/"); masked {
		return l.matchNetwork(base, mask, o.Addr)
	}
	address := o.Addr.WithZone("").String()
	if slices.Contains(localHosts, address) {
		o.Name = "localhost"
	}
	switch {
	case host == "" || like(host, address):
		return yes
	case !l.resolves:
		return no
	case o.Name != "" && like(host, strings.ToLower(o.Name)):
		return yes
	case o.Name == "" && !o.Nameless && isName(host):
		return maybe
	}
	return no
}

// isName reports whether host is the name of another machine than the server's, or a pattern for such names.
func isName(host string) bool {
	return strings.Trim(host, "0123456789.%_") != "" && !strings.ContainsAny(host, ":/") && host != "localhost"
}

// NeedsName reports whether a client's host name can matter to a user's login.
func (l *List) NeedsName(user string) bool {
	return l.resolves && slices.ContainsFunc(l.hosts(user), isName)
}

// hosts are all that a server compares with the address of a user's client.
func (l *List) hosts(user string) (all []string) {
	for _, a := range l.rivals(user) {
		all = append(all, a.Host)
	}
	for _, name := range []string{user, ""} {
		for host := range l.grants[name] {
			all = append(all, host)
		}
	}
	return all
}

// matchNetwork takes a netmask, and on MySQL also a number of bits.
func (l *List) matchNetwork(base, mask string, address netip.Addr) match {
	first, err := netip.ParseAddr(base)
	if err != nil {
		return maybe // servers also read spellings such as 010.0.0.0
	}
	if !first.Is4() || !address.Is4() {
		return no
	}
	if network, err := netip.ParsePrefix(base + "/" + mask); err == nil {
		switch {
		case l.MariaDB || !network.Contains(address):
			return no
		case network != network.Masked() || network.Bits() == 0:
			return maybe
		}
		return yes
	}
	bits, err := netip.ParseAddr(mask)
	if err != nil || !bits.Is4() || bits.IsUnspecified() {
		return maybe
	}
	found := yes
	for i, m := range bits.As4() {
		switch b := first.As4()[i]; {
		case address.As4()[i]&m != b&m:
			return no
		case b&m != b:
			found = maybe
		}
	}
	return found
}

// like is SQL's LIKE for bytes.
func like(pattern, text string) bool {
	ends := make([]bool, len(text)+1) // where the pattern so far can end in text
	ends[0] = true
	for p := 0; p < len(pattern); p++ {
		c := pattern[p]
		if c == '%' {
			for i := range len(text) {
				ends[i+1] = ends[i+1] || ends[i]
			}
			continue
		}
		if c == '\\' && p+1 < len(pattern) {
			p++
		}
		for i := len(text); i > 0; i-- {
			ends[i] = ends[i-1] && (c == '_' || text[i-1] == pattern[p])
		}
		ends[0] = false
	}
	return ends[len(text)]
}

// grantee is the user and the host of a row in a grant table.
type grantee struct{ user, host string }

// precedes reports whether every server prefers g to other when both match. Flavors and versions differ in the remaining
// cases, such as an address against a netmask, so neither row precedes there.
func (g grantee) precedes(other grantee) bool {
	wild, otherWild := strings.IndexAny(g.host, "%_"), strings.IndexAny(other.host, "%_")
	switch {
	case g.host == other.host:
		return g.user != "" && other.user == ""
	case strings.Trim(g.host, "%") == "" || strings.Contains(other.host, `\`):
		return false
	case other.host == "" || other.host == "%":
		return true
	case wild < 0:
		return otherWild >= 0
	}
	return otherWild >= 0 && other.host[otherWild:] == "%" && wild > otherWild
}

// Select returns the accounts of which a server chooses one for a client. It is mostly one. It is none unless some account
// certainly matches.
func (l *List) Select(user string, from Origin) (chosen []*Account) {
	all := l.rivals(user)
	certain := slices.DeleteFunc(slices.Clone(all), func(a *Account) bool { return l.match(a.Host, from) != yes })
	for _, a := range all {
		beaten := slices.ContainsFunc(certain, func(b *Account) bool { return grantee{b.User, b.Host}.precedes(grantee{a.User, a.Host}) })
		if len(certain) > 0 && !beaten && l.match(a.Host, from) != no {
			chosen = append(chosen, a)
		}
	}
	return chosen
}

// alike reports whether the server cannot tell two origins apart for a user.
func (l *List) alike(user string, a, b Origin) bool {
	return a.Addr == b.Addr || !slices.ContainsFunc(l.hosts(user), func(host string) bool {
		m := l.match(host, a)
		return m == maybe || m != l.match(host, b)
	})
}

// grantsAt returns the grants below the global level, in the order in which a server searches them. A server matches
// these with the connection's host, so a client also gets the grants of its user's other accounts. known is false if
// the result depends on the server's order or on a host name.
func (l *List) grantsAt(user string, from Origin) (layers []string, known bool) {
	certain, possible := map[grantee]string{}, []string(nil)
	for _, name := range []string{user, ""} {
		for host, grants := range l.grants[name] {
			switch text := strings.Join(grants, "\n"); l.match(host, from) {
			case yes:
				certain[grantee{name, host}] = text
			case maybe:
				possible = append(possible, text)
			case no:
			}
		}
	}
	for len(certain) > 0 {
		first, found := firstLayer(certain)
		if !found {
			return nil, false
		}
		layers = append(layers, first)
		for g, text := range certain {
			if text == first {
				delete(certain, g)
			}
		}
	}
	return layers, !slices.ContainsFunc(possible, func(text string) bool { return len(layers) == 0 || text != layers[0] })
}

// firstLayer returns the grants that precede all different ones.
func firstLayer(all map[grantee]string) (string, bool) {
	for g, text := range all {
		first := true
		for other, otherText := range all {
			first = first && (text == otherText || g.precedes(other))
		}
		if first {
			return text, true
		}
	}
	return "", false
}
