package serveraccounts

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/zerokeeper/zero/transport/accounts"
)

// Client is one that logs in.
type Client struct {
	User string
	From netip.AddrPort // not valid for the Unix socket
	TLS  bool

	hostName string
}

// besideProxy reports whether the client runs on the proxy's host, from which it would reach a server as the proxy does.
// Other loopback addresses than the usual two count only if the server is on that host too.
func (c Client) besideProxy(l listing) bool {
	from := c.From.Addr()
	usual := from == netip.IPv6Loopback() || from == netip.AddrFrom4([4]byte{127, 0, 0, 1})
	return !from.IsValid() || usual || from.IsLoopback() && !l.proxy.Addr.IsLoopback()
}

// way describes the client's login to the server of l. told: that server gets the client's address.
func (c Client) way(l listing, tls, told bool) accounts.Login {
	in := accounts.Login{User: c.User, Client: l.proxy, Proxy: l.proxy, ClientTLS: c.TLS, Socket: !c.From.IsValid(), ProxyTLS: tls}
	if !c.besideProxy(l) && c.From.Addr() != l.proxy.Addr {
		in.Client = accounts.Origin{Addr: c.From.Addr(), Name: c.hostName}
	}
	if told {
		in.Proxy = in.Client
	}
	return in
}

// nameFor is how long the result of a reverse lookup counts.
const nameFor = time.Minute

type hostName struct {
	name  string
	asked time.Time
}

// likeAddress matches the names that servers ignore, because a pattern such as 10.0.0.% would match them.
var likeAddress = regexp.MustCompile(`^\d+\.`)

// nameOf resolves an address as a server does, or returns "". The last name stays while DNS fails.
func (b *Book) nameOf(ctx context.Context, address netip.Addr) string {
	last := load(&b.mu, b.hosts, address)
	if time.Since(last.asked) < nameFor {
		return last.name
	}
	ctx, cancel := context.WithTimeout(ctx, b.Timeout/2)
	defer cancel()
	now := hostName{asked: time.Now()}
	names, err := net.DefaultResolver.LookupAddr(ctx, address.String())
	if len(names) > 0 && !likeAddress.MatchString(names[0]) {
		var back []netip.Addr
		back, err = net.DefaultResolver.LookupNetIP(ctx, "ip", names[0])
		if slices.ContainsFunc(back, func(a netip.Addr) bool { return a.Unmap() == address }) {
			now.name = strings.TrimSuffix(names[0], ".")
		}
	}
	if failure, ok := errors.AsType[*net.DNSError](err); ok && !failure.IsNotFound {
		now = hostName{last.name, time.Now().Add(fresh - nameFor)}
	}
	store(&b.mu, b.hosts, address, now)
	return now.name
}
