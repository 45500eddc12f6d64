package proxy

import (
	"fmt"
	"slices"
)

// Permit implements mysql.Dialer.Permit. At a restored site it refuses the configured servers that may be the original site's.
// It also tells the probes that clients connect to the server.
func (p *Proxy) Permit(address string) error {
	p.dialled.LoadOrStore(address, true)
	return p.permit(address)
}

// permit is Permit for the proxy's own connections.
// A primary that keepers have named to this proxy is its own.
func (p *Proxy) permit(address string) error {
	if heard := p.line.heard.Load(); heard == nil || !slices.Contains(heard.Avoid, address) {
		return nil
	}
	for _, g := range p.live.Load().groups {
		if g.snapshot().Current.Address == address {
			return nil
		}
	}
	return fmt.Errorf("this site was restored from backups, and does not connect to %s until that server's agent reports here", address)
}
