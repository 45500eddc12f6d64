package fleet

import (
	"context"

	"github.com/zerokeeper/zero/cluster/keeper/feature"
	"github.com/zerokeeper/zero/cluster/keeper/internal/scope"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/rpc"
	"github.com/zerokeeper/zero/transport/wire"
)

// ProxyRegister puts the proxy on the list, as ready.
func (s *Server) ProxyRegister(ctx context.Context, c *rpc.Request[api.ProxyRegisterRequest]) (rpc.None, error) {
	if err := s.env.Leads(); err != nil {
		return rpc.None{}, err
	}
	hello := c.Caller.Hello
	if c.Body.ClusterName != "" && c.Body.ClusterName != hello.Cluster {
		return rpc.None{}, api.Errorf(api.BadRequest, "proxy %s said Hello for cluster %q and registers in %q", c.Caller.ID, hello.Cluster, c.Body.ClusterName)
	}
	if err := s.fleet.Names.claim(ctx, c.Caller, false); err != nil {
		return rpc.None{}, err
	}
	return rpc.None{}, s.register(ctx, c.Raw, c.Caller, c.Body.Address, c.Body.Version)
}

// register puts a proxy on the list. The address defaults to the address in Hello.
func (s *Server) register(ctx context.Context, req *wire.Request, who wire.Principal, address, version string) error {
	hello := who.Hello
	if address == "" {
		address = hello.Address
	}
	state := s.env.Store.State()
	old := state.Proxy(hello.Cluster, who.ID)
	if old != nil && old.Incarnation != hello.Incarnation && old.Status != fsm.StatusUnreg && !s.fleet.Voters.yields(state, nameOf(who)) {
		// R5: the previous process may still hold a lease.
		back, err := s.fleet.Leases.awaitOut(ctx, old)
		if err != nil {
			return err
		}
		defer back()
	}
	_, err := s.env.Propose(ctx, req, &fsm.RegisterProxy{
		Cluster: hello.Cluster, ID: who.ID, Address: address, Version: version, Incarnation: hello.Incarnation, Accounts: scope.Accounts(who),
	})
	if err == nil {
		s.env.Log.Info("proxy registered", "cluster", hello.Cluster, "proxy", who.ID, "address", address)
	}
	return err
}

// ProxyUnregister unregisters the calling proxy. The last running proxy needs Force.
func (s *Server) ProxyUnregister(ctx context.Context, c *rpc.Request[api.ProxyUnregisterRequest]) (rpc.None, error) {
	if err := s.env.Leads(); err != nil {
		return rpc.None{}, err
	}
	if c.Body.Confirmed != nil {
		s.noteConfirmed(c.Caller, *c.Body.Confirmed)
	}
	if named, instance := callersRows(s.env.Store.State(), c.Caller); instance != nil && c.Body.Released {
		if err := s.unlistInstance(ctx, instance); err != nil || named == nil {
			return rpc.None{}, err
		}
	}
	if h := s.fleet.Names.holderOf(nameOf(c.Caller)); h.incarnation != "" && h.incarnation != c.Caller.Hello.Incarnation {
		return rpc.None{}, api.Errorf(api.Conflict, "the proxy %s on the list is another process", c.Caller.ID)
	}
	return rpc.None{}, s.unregister(ctx, c.Raw, c.Caller.Hello.Cluster, c.Caller.ID, c.Body.Reason, c.Body.Force, c.Body.Released)
}

// unregister takes a proxy off the list once its lease is released or has expired (R5). The proposal is bound to this
// term, because the next leader may grant another lease.
func (s *Server) unregister(ctx context.Context, req *wire.Request, cluster, id, reason string, force, released bool) error {
	term := s.term()
	row := s.env.Store.State().Proxy(cluster, id)
	if row != nil && row.Status != fsm.StatusUnreg && !released {
		if err := s.lastProxy(row, force); err != nil {
			return err
		}
		back, err := s.fleet.Leases.awaitOut(ctx, row)
		if err != nil {
			return err
		}
		defer back()
	}
	h, err := feature.Header(req)
	if err != nil {
		return err
	}
	_, err = feature.Refused(s.env.Store.ProposeInTerm(ctx, term, h, &fsm.SetProxyStatus{Cluster: cluster, ID: id, To: fsm.StatusUnreg, Reason: reason, Force: force}))
	if err == nil {
		s.env.Log.Info("proxy unregistered", "cluster", cluster, "proxy", id, "reason", reason)
	}
	return err
}

// lastProxy refuses to take the last proxy that is up off the list.
func (s *Server) lastProxy(p *fsm.Proxy, force bool) error {
	if p.Status == fsm.StatusUp && !force && !p.IsInstance() && !p.IsLocal() && s.proxiesUp(p.Cluster) <= 1 {
		return api.Errorf(api.LastProxy, "proxy %s is the last one of cluster %s that is up: unregistering it would leave clients without a way; force it if that is meant",
			p.ID, p.Cluster)
	}
	return nil
}

func (s *Server) proxiesUp(cluster string) int {
	up := 0
	for _, p := range s.env.Store.State().Proxies(cluster) {
		if p.Status == fsm.StatusUp && !p.IsInstance() {
			up++
		}
	}
	return up
}
