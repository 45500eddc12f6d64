package fleet

import (
	"context"
	"net/netip"
	"slices"
	"time"

	"github.com/zerokeeper/zero/cluster/keeper/internal/suspension"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/rpc"
)

// trialTime is how long the hosts check an address after the last request.
const trialTime = 2 * time.Second

// addressTrial is the last AddressTry.
type addressTrial struct {
	api.AddressTryRequest
	until time.Time
}

// ServiceAddress returns that of a cluster, or "".
func ServiceAddress(state *fsm.State, cluster string) string {
	for _, g := range state.Groups() {
		if g.Cluster == cluster {
			return g.Settings.ServiceAddress
		}
	}
	return ""
}

// About returns what the proxy says of a service address now, or nil.
func (b ProxyBeat) About(address string) *api.AddressReport {
	i := slices.IndexFunc(b.Addresses, func(r api.AddressReport) bool { return r.Address == address })
	if i < 0 || !b.Fresh() {
		return nil
	}
	return &b.Addresses[i]
}

// addressOrders answers a proxy's heartbeat. It is nil if there is nothing to order or to end.
func (s *Server) addressOrders(cluster string, beat api.ProxyHeartbeatRequest) (orders []api.AddressOrder) {
	state := s.env.Store.State()
	if fsm.Suspended(state) {
		return nil // a proxy that has outlived the keepers keeps its order
	}
	if len(beat.Addresses) > 0 {
		orders = []api.AddressOrder{}
	}
	live := ServiceAddress(state, cluster)
	if live != "" {
		orders = append(orders, api.AddressOrder{Address: live, Yields: fsm.RestorationOf(state).Stage == fsm.RestoreAdopted})
	}
	if t := s.trial.Load(); t != nil && t.Cluster == cluster && t.Address != live && now().Before(t.until) {
		orders = append(orders, api.AddressOrder{Address: t.Address, Trial: true})
	}
	for i, order := range orders {
		for _, p := range state.Proxies(cluster) {
			if report := s.fleet.Presence.Proxy(p).About(order.Address); report != nil && isIP(report.Own) {
				orders[i].Peers = append(orders[i].Peers, report.Own)
			}
		}
	}
	return orders
}

func isIP(text string) bool {
	ip, err := netip.ParseAddr(text)
	return err == nil && ip.Zone() == ""
}

func (s *Server) addressTry(_ context.Context, c *rpc.Request[api.AddressTryRequest]) (api.ProxyListAnswer, error) {
	answer := api.ProxyListAnswer{Proxies: []api.Proxy{}}
	if err := s.env.Leads(); err != nil {
		return answer, err
	}
	if at, err := netip.ParseAddrPort(c.Body.Address); err != nil || at.Addr().Zone() != "" {
		return answer, api.Errorf(api.BadRequest, "%s: the address %.80q: want IP:port", api.AddressTry, c.Body.Address)
	}
	if err := suspension.Refuse(s.env.Store.State(), "takes no virtual IP"); err != nil {
		return answer, err
	}
	answer.Proxies = append(answer.Proxies, s.TryAddress(c.Body)...)
	return answer, nil
}

// TryAddress begins or prolongs a trial, and returns the proxies with their reports so far.
func (s *Server) TryAddress(r api.AddressTryRequest) (proxies []api.Proxy) {
	s.trial.Store(&addressTrial{r, now().Add(trialTime + s.times.HeartbeatInterval)})
	for _, p := range s.env.Store.State().Proxies(r.Cluster) {
		if beat := s.fleet.Presence.Proxy(p); !p.IsInstance() {
			proxies = append(proxies, api.Proxy{
				ID: p.ID, Cluster: p.Cluster, Address: p.Address, Status: p.Status, Version: p.Version, Connected: !beat.Silent, ServiceAddress: beat.About(r.Address),
			})
		}
	}
	return proxies
}

// AddressIsHeld reports whether a host of the cluster holds its virtual IP now.
func (s *Server) AddressIsHeld(cluster string) bool {
	state := s.env.Store.State()
	return slices.ContainsFunc(state.Proxies(cluster), func(p *fsm.Proxy) bool {
		report := s.fleet.Presence.Proxy(p).About(ServiceAddress(state, cluster))
		return report != nil && report.State == api.AddressHeld
	})
}
