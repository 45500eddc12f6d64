package fleet

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"

	"github.com/zerokeeper/zero/cluster/keeper/internal/propose"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/rpc"
	"github.com/zerokeeper/zero/transport/wire"
)

// proxyNamed finds a proxy by id or by cluster/id.
func (s *Server) proxyNamed(name string) (*fsm.Proxy, error) {
	var found []*fsm.Proxy
	for _, p := range s.env.Store.State().AllProxies("") {
		if p.ID == name || ProxyKey(p.Cluster, p.ID) == name {
			found = append(found, p)
		}
	}
	switch len(found) {
	case 0:
		return nil, api.Errorf(api.KeyMissing, "no proxy %q: `zeroctl proxy list` shows them", name)
	case 1:
		return found[0], nil
	}
	return nil, api.Errorf(api.BadRequest, "%d clusters have a proxy %q: name it CLUSTER/ID", len(found), name)
}

// proxyActivate puts an unregistered proxy back to work.
func (s *Server) proxyActivate(ctx context.Context, c *rpc.Request[api.ProxyRef]) (rpc.None, error) {
	if err := s.env.Leads(); err != nil {
		return rpc.None{}, err
	}
	p, err := s.proxyNamed(c.Body.ID)
	if err != nil {
		return rpc.None{}, err
	}
	if err := s.activate(ctx, c.Raw, p, c.Body.Reason); err != nil {
		return rpc.None{}, err
	}
	for _, instance := range instancesOf(s.env.Store.State(), p.Cluster, p.ID) {
		if instance.Status == fsm.StatusUnreg && s.fleet.Connections.HasProxy(instance) {
			err = errors.Join(err, s.activate(ctx, &wire.Request{}, instance, c.Body.Reason))
		}
	}
	return rpc.None{}, err
}

func (s *Server) activate(ctx context.Context, req *wire.Request, p *fsm.Proxy, reason string) error {
	if p.Status == fsm.StatusUnreg {
		if _, err := s.env.Propose(ctx, req, &fsm.SetProxyStatus{Cluster: p.Cluster, ID: p.ID, To: fsm.StatusReady, Reason: reason}); err != nil {
			return err
		}
	}
	if err := propose.Announce(ctx); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, s.times.PushTimeout)
	defer cancel()
	return s.fleet.Connections.OrderProxy(ctx, p, api.ActivateProxy, nil, api.ActivateProxyRequest{}, nil)
}

// proxyDrop unregisters a proxy after it has stopped writing, so that a concurrent switch still counts the proxy. Dropping
// the last running proxy needs Force. If the state machine refuses for that reason, proxyDrop reactivates the proxy.
func (s *Server) proxyDrop(ctx context.Context, c *rpc.Request[api.ProxyRef]) (rpc.None, error) {
	if err := s.env.Leads(); err != nil {
		return rpc.None{}, err
	}
	p, err := s.proxyNamed(c.Body.ID)
	if err != nil {
		return rpc.None{}, err
	}
	if err := s.lastProxy(p, c.Body.Force); err != nil {
		return rpc.None{}, err
	}
	if err := s.drop(ctx, c.Raw, p, c.Body); err != nil {
		return rpc.None{}, err
	}
	// The processes that a reload has left must not write either.
	for _, instance := range instancesOf(s.env.Store.State(), p.Cluster, p.ID) {
		if err := s.drop(ctx, &wire.Request{}, instance, api.ProxyRef{Reason: c.Body.Reason, Force: true}); err != nil {
			if code, _ := api.CodeOf(err); code != api.KeyMissing { // it has just ended
				return rpc.None{}, err
			}
		}
	}
	return rpc.None{}, nil
}

func (s *Server) drop(ctx context.Context, req *wire.Request, p *fsm.Proxy, ref api.ProxyRef) error {
	told := false
	if s.fleet.Connections.HasProxy(p) {
		if err := propose.Announce(ctx); err != nil {
			return err
		}
		attempt, cancel := context.WithTimeout(ctx, s.times.CallTimeout)
		err := s.fleet.Connections.OrderProxy(attempt, p, api.UnregisterProxy, nil, api.UnregisterProxyRequest{Reason: ref.Reason}, nil)
		cancel()
		if err != nil && Refused(err) {
			return fmt.Errorf("proxy %s did not confirm that it stopped, and stays on the list: %w", p.ID, err)
		}
		told = err == nil
	}
	err := s.unregister(ctx, req, p.Cluster, p.ID, ref.Reason, ref.Force, told)
	if errors.Is(err, &api.Error{Code: api.LastProxy}) { // another proxy left concurrently
		s.Configs.Activate(p.Cluster, p.ID)
	}
	return err
}

// askAgent forwards an operator's question to an agent and returns the answer unchanged.
func (s *Server) askAgent(ctx context.Context, address, name string, body any) (rpc.Text, error) {
	if err := s.env.Leads(); err != nil {
		return "", err
	}
	if s.env.Store.State().Agent(address) == nil {
		return "", api.Errorf(api.KeyMissing, "no agent for the server %s: `zeroctl agent list` shows them", address)
	}
	ctx, cancel := context.WithTimeout(ctx, s.times.CallTimeout)
	defer cancel()
	var answer json.RawMessage
	err := s.fleet.Connections.OrderAgent(ctx, address, name, nil, body, &answer)
	return rpc.Text(answer), err
}

func (s *Server) agentLoad(ctx context.Context, c *rpc.Request[api.AgentRef]) (rpc.Text, error) {
	return s.askAgent(ctx, c.Body.Address, api.LoadFetch, api.LoadFetchRequest{})
}

func (s *Server) agentBinlog(ctx context.Context, c *rpc.Request[api.AgentRef]) (rpc.Text, error) {
	if c.Body.Role != api.BinlogMaster && c.Body.Role != api.BinlogSlave {
		return "", api.Errorf(api.BadRequest, "role %q: want %s or %s", c.Body.Role, api.BinlogMaster, api.BinlogSlave)
	}
	return s.askAgent(ctx, c.Body.Address, api.BinlogFetch, api.BinlogFetchRequest{Role: c.Body.Role})
}

func (s *Server) agentState(ctx context.Context, c *rpc.Request[api.AgentRef]) (rpc.Text, error) {
	return s.askAgent(ctx, c.Body.Address, api.StateFetch, api.StateFetchRequest{})
}
