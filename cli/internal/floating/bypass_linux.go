package floating

import (
	"net/netip"
	"time"
)

const (
	// serverPort is where a connector goes if only its host name was changed.
	serverPort  = 3306
	bypassEvery = 5 * time.Second
	// bypassFor bridges the pauses of a client that connects for each request.
	bypassFor = time.Minute
)

// bypass finds a client that reaches the holder's own database server at the service address.
type bypass struct {
	client    string // its IP address
	age, rest time.Duration
}

// watch follows each round. at is the proxies' address and port.
func (b *bypass) watch(at netip.AddrPort, hasAddress bool) error {
	b.age, b.rest = b.age+tick, max(b.rest-tick, 0)
	if b.age >= bypassFor {
		b.client = ""
	}
	if !hasAddress || b.rest > 0 || at.Port() == serverPort {
		return nil
	}
	b.rest = bypassEvery
	found, err := connections("src", netip.AddrPortFrom(at.Addr(), serverPort).String())
	if len(found) > 0 {
		b.client, b.age = found[0].client.Addr().String(), 0
	}
	return err
}
