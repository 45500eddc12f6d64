package accounts

import (
	"maps"
	"net/netip"
	"slices"
	"strconv"
	"strings"
)

// Obstacles returns the accounts that cannot pass one of the proxies, by user. proxyTLS says whether those reach the servers
// with TLS. It leaves out locked and internal accounts, and a local one whose user has an account for other hosts.
func (l *List) Obstacles(proxies []Origin, proxyTLS bool) (found []*Refusal) {
	for _, user := range slices.Sorted(maps.Keys(l.accounts)) {
		remote := slices.ContainsFunc(l.accounts[user], func(a *Account) bool { return !slices.Contains(localHosts, a.Host) })
		for _, a := range l.accounts[user] {
			r := l.refuseAccount(a, proxyTLS)
			for i := 0; r == nil && i < len(proxies); i++ {
				r = l.obstacle(a, proxies[i])
			}
			switch {
			case r == nil || a.locked || r.Account != a || r.Cause == causeInternal:
			case r.Cause == causeLocal && (remote || a.admin):
			default:
				found = append(found, r)
			}
		}
	}
	return found
}

// obstacle judges a typical client of an account.
func (l *List) obstacle(a *Account, proxy Origin) *Refusal {
	for _, client := range examples(a.Host) {
		if slices.Contains(l.Select(a.User, client), a) {
			_, r := l.Judge(Login{User: a.User, Client: client, Proxy: proxy, ClientTLS: true, ProxyTLS: true})
			return r
		}
	}
	return l.refuseStandIns(a, l.Select(a.User, proxy), proxy)
}

// examples returns some origins that host may cover.
func examples(host string) (list []Origin) {
	base, _, _ := strings.Cut(host, "/")
	for _, n := range []int{203, 77, 1} {
		number := strconv.Itoa(n)
		rest := number + strings.Repeat("."+number, max(0, 3-strings.Count(base, ".")))
		text := strings.NewReplacer("%", number, "_", number[:1]).Replace(strings.Replace(base, "%", rest, 1))
		if address, err := netip.ParseAddr(text); err == nil {
			list = append(list, Origin{Addr: address, Nameless: true})
		} else {
			list = append(list, Origin{Addr: netip.IPv4Unspecified(), Name: text})
		}
	}
	return list
}
