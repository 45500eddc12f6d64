package serviceaddress

import (
	"net/netip"
	"time"
)

const (
	// serverPort is where a connector goes if only its host name was changed.
	serverPort = 3306
	lookEvery  = 5 * time.Second
	// bypassFor bridges the pauses of a client that connects for each request.
	bypassFor = time.Minute
)

// usage is what the holder's kernel shows of the address's connections. It includes those of a proxy's earlier process.
type usage struct {
	bypass    string // the IP address of a client that reaches the holder's own database server
	unused    bool   // the last look has found no connection
	age, rest time.Duration
}

// watch follows each round. at is the proxies' address and port. Only with all does it look at other ports than the server's.
func (u *usage) watch(at netip.AddrPort, hasAddress, all bool) error {
	u.age, u.rest = u.age+tick, max(u.rest-tick, 0)
	if u.age >= bypassFor {
		u.bypass = ""
	}
	u.unused = u.unused && hasAddress && all
	if !hasAddress || u.rest > 0 {
		return nil
	}
	u.rest = lookEvery
	filter := netip.AddrPortFrom(at.Addr(), serverPort).String()
	if all {
		filter = hostFilter(at.Addr())
	}
	found, err := connections("src", filter)
	u.unused = all && err == nil && len(found) == 0
	for _, c := range found {
		if c.server.Port() == serverPort && at.Port() != serverPort {
			u.bypass, u.age = c.client.Addr().String(), 0
		}
	}
	return err
}
