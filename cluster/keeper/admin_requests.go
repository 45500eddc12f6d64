package keeper

import (
	"context"
	"errors"
	"fmt"

	"github.com/zerokeeper/zero/cluster/keeper/directory"
	"github.com/zerokeeper/zero/cluster/keeper/feature"
	"github.com/zerokeeper/zero/cluster/keeper/tasks"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/rpc"
)

func (k *Keeper) nodeStatus(context.Context, *rpc.Request[struct{}]) (api.NodeStatusAnswer, error) {
	status := k.cfg.Group.Status()
	status.Version = k.cfg.Version
	return status, nil
}

func (k *Keeper) keeperDiscover(ctx context.Context, c *rpc.Request[api.KeeperDiscoverRequest]) (api.KeeperDiscoverAnswer, error) {
	return k.cfg.Group.HandleDiscover(ctx, c.Body)
}

func (k *Keeper) keeperJoin(ctx context.Context, c *rpc.Request[api.KeeperJoinRequest]) (rpc.None, error) {
	return rpc.None{}, k.cfg.Group.HandleJoin(ctx, c.Body)
}

func (k *Keeper) clusterView(ctx context.Context, c *rpc.Request[struct{}]) (api.ClusterViewAnswer, error) {
	state, err := feature.Read(ctx, k.env, c)
	if err != nil {
		return api.ClusterViewAnswer{}, err
	}
	view := api.ClusterViewAnswer{
		ClusterID: state.ClusterID(), Epoch: state.Epoch(), Members: k.cfg.Group.Members(), FeatureLevel: state.FeatureLevel(),
		Groups: []api.Group{}, Proxies: k.viewProxies(state), Agents: k.viewAgents(state),
	}
	for _, m := range view.Members {
		if m.Leader {
			view.Leader = m
		}
	}
	for _, g := range state.Groups() {
		view.Groups = append(view.Groups, k.viewGroup(state, g))
	}
	view.Problems, view.Brake = k.problems(state, view.Members), viewHold(state.Brake(), k.cfg.Now())
	view.Nodes = directory.Nodes(state)
	view.Problems = append(view.Problems, directory.Problems(state)...)
	view.Problems = append(view.Problems, tasks.Problems(k.env, state)...)
	return view, nil
}

func (k *Keeper) memberList(ctx context.Context, c *rpc.Request[struct{}]) (api.MemberListAnswer, error) {
	if _, err := feature.Read(ctx, k.env, c); err != nil {
		return api.MemberListAnswer{}, err
	}
	return api.MemberListAnswer{Members: k.cfg.Group.Members()}, nil
}

func (k *Keeper) memberRemove(ctx context.Context, c *rpc.Request[api.MemberRemoveRequest]) (rpc.None, error) {
	if c.Body.Member == "" {
		return rpc.None{}, api.Errorf(api.BadRequest, "%s: name the member by its id, name or address", c.Raw.Name)
	}
	if err := k.leads(); err != nil {
		return rpc.None{}, err
	}
	k.log.Info("a keeper is to be removed", "member", c.Body.Member, "by", c.Caller.ID)
	return rpc.None{}, k.cfg.Group.RemoveMember(ctx, c.Body.Member)
}

func (k *Keeper) leaderTransfer(ctx context.Context, c *rpc.Request[api.LeaderTransferRequest]) (rpc.None, error) {
	if err := k.leads(); err != nil {
		return rpc.None{}, err
	}
	k.log.Info("leadership is to be transferred", "to", c.Body.To, "by", c.Caller.ID)
	return rpc.None{}, k.cfg.Group.TransferLeadership(ctx, c.Body.To)
}

func (k *Keeper) groupList(ctx context.Context, c *rpc.Request[api.GroupListRequest]) (api.GroupListAnswer, error) {
	state, err := feature.Read(ctx, k.env, c)
	if err != nil {
		return api.GroupListAnswer{}, err
	}
	groups := []api.Group{}
	for _, g := range state.Groups() {
		if c.Body.Name == "" || c.Body.Name == g.Name {
			view := k.viewGroup(state, g)
			if c.Body.Name != "" {
				view.Detail = k.viewDetail(state, g)
			}
			groups = append(groups, view)
		}
	}
	if c.Body.Name != "" && len(groups) == 0 {
		return api.GroupListAnswer{}, api.Errorf(api.KeyMissing, "no host group %q: `zeroctl group list` shows them", c.Body.Name)
	}
	groups, next, err := feature.Page(groups, c.Body.Page, func(g api.Group) string { return g.Name })
	return api.GroupListAnswer{Groups: groups, Next: next}, err
}

func (k *Keeper) proxyList(ctx context.Context, c *rpc.Request[api.ProxyListRequest]) (api.ProxyListAnswer, error) {
	state, err := feature.Read(ctx, k.env, c)
	if err != nil {
		return api.ProxyListAnswer{}, err
	}
	proxies, next, err := feature.Page(k.viewProxies(state), c.Body.Page, func(p api.Proxy) string { return proxyKey(p.Cluster, p.ID) })
	return api.ProxyListAnswer{Proxies: proxies, Next: next}, err
}

// proxyNamed finds a proxy by id or by cluster/id.
func (k *Keeper) proxyNamed(name string) (*fsm.Proxy, error) {
	var found []*fsm.Proxy
	for _, p := range k.cfg.Store.State().Proxies("") {
		if p.ID == name || proxyKey(p.Cluster, p.ID) == name {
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
func (k *Keeper) proxyActivate(ctx context.Context, c *rpc.Request[api.ProxyRef]) (rpc.None, error) {
	if err := k.leads(); err != nil {
		return rpc.None{}, err
	}
	p, err := k.proxyNamed(c.Body.ID)
	if err != nil {
		return rpc.None{}, err
	}
	if p.Status == fsm.StatusUnreg {
		if _, err := k.env.Propose(ctx, c.Raw, &fsm.SetProxyStatus{Cluster: p.Cluster, ID: p.ID, To: fsm.StatusReady, Reason: c.Body.Reason}); err != nil {
			return rpc.None{}, err
		}
	}
	ctx, cancel := context.WithTimeout(ctx, k.cfg.PushTimeout)
	defer cancel()
	return rpc.None{}, order(ctx, &k.proxies, proxyKey(p.Cluster, p.ID), api.ActivateProxy, nil, api.ActivateProxyRequest{}, nil)
}

// proxyDrop unregisters a proxy after it has stopped writing, so that a concurrent switch still counts the proxy. Dropping
// the last running proxy needs Force. If the state machine refuses for that reason, proxyDrop reactivates the proxy.
func (k *Keeper) proxyDrop(ctx context.Context, c *rpc.Request[api.ProxyRef]) (rpc.None, error) {
	if err := k.leads(); err != nil {
		return rpc.None{}, err
	}
	p, err := k.proxyNamed(c.Body.ID)
	if err != nil {
		return rpc.None{}, err
	}
	if err := k.lastProxy(p, c.Body.Force); err != nil {
		return rpc.None{}, err
	}
	told := false
	key := proxyKey(p.Cluster, p.ID)
	if _, ok := k.proxies.Get(key); ok {
		attempt, cancel := context.WithTimeout(ctx, k.cfg.CallTimeout)
		err := order(attempt, &k.proxies, key, api.UnregisterProxy, nil, api.UnregisterProxyRequest{Reason: c.Body.Reason}, nil)
		cancel()
		if err != nil && lasting(err) {
			return rpc.None{}, fmt.Errorf("proxy %s did not confirm that it stopped, and stays on the list: %w", p.ID, err)
		}
		told = err == nil
	}
	err = k.unregister(ctx, c.Raw, p.Cluster, p.ID, c.Body.Reason, c.Body.Force, told)
	if errors.Is(err, &api.Error{Code: api.LastProxy}) { // another proxy left concurrently
		k.activateInBackground(p.Cluster, p.ID)
	}
	return rpc.None{}, err
}

// lastProxy refuses to take the last proxy that is up off the list.
func (k *Keeper) lastProxy(p *fsm.Proxy, force bool) error {
	if p.Status == fsm.StatusUp && !force && k.proxiesUp(p.Cluster) <= 1 {
		return api.Errorf(api.LastProxy, "proxy %s is the last one of cluster %s that is up: unregistering it would leave clients without a way; force it if that is meant", p.ID, p.Cluster)
	}
	return nil
}

func (k *Keeper) proxiesUp(cluster string) int {
	up := 0
	for _, p := range k.cfg.Store.State().Proxies(cluster) {
		if p.Status == fsm.StatusUp {
			up++
		}
	}
	return up
}
