package proxy

import (
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/lease"
)

func (p *Proxy) addresses(orders []api.AddressOrder) []api.AddressReport {
	if p.cfg.Addresses == nil {
		return nil
	}
	return p.cfg.Addresses(orders)
}

// Fitness ranks the proxy among those that could hold a service address: 0 without a configuration, and otherwise 1, plus
// 1 for each host group that it can write to. A primary that refuses logins counts, because it does so at every proxy.
func (p *Proxy) Fitness() int {
	now := p.live.Load()
	if now.conf == nil {
		return 0
	}
	fitness := 1
	for _, g := range now.groups {
		outage := g.outage.Load()
		if p.serving.Load() && g.gate.Until() > lease.Now() && (outage == nil || answered(outage.Err)) {
			fitness++
		}
	}
	return fitness
}
