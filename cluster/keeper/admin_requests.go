package keeper

import (
	"cmp"
	"context"
	"slices"

	"github.com/zerokeeper/zero/cluster/keeper/directory"
	"github.com/zerokeeper/zero/cluster/keeper/feature"
	"github.com/zerokeeper/zero/cluster/keeper/internal/fleet"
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
	proxies, next, err := feature.Page(k.viewProxies(state), c.Body.Page, func(p api.Proxy) string { return fleet.ProxyKey(p.Cluster, p.ID) })
	return api.ProxyListAnswer{Proxies: proxies, Next: next}, err
}

func (k *Keeper) agentList(ctx context.Context, c *rpc.Request[api.AgentListRequest]) (api.AgentListAnswer, error) {
	state, err := feature.Read(ctx, k.env, c)
	if err != nil {
		return api.AgentListAnswer{}, err
	}
	agents, next, err := feature.Page(k.viewAgents(state), c.Body.Page, func(a api.Agent) string { return a.Address })
	return api.AgentListAnswer{Agents: agents, Next: next}, err
}

func (k *Keeper) switchList(ctx context.Context, c *rpc.Request[api.SwitchListRequest]) (api.SwitchListAnswer, error) {
	state, err := feature.Read(ctx, k.env, c)
	if err != nil {
		return api.SwitchListAnswer{}, err
	}
	rows := slices.DeleteFunc(state.Switches(), func(s *fsm.Switch) bool {
		return c.Body.HostGroup != "" && s.Group != c.Body.HostGroup
	})
	slices.SortFunc(rows, func(a, b *fsm.Switch) int { return cmp.Compare(b.Number, a.Number) })
	rows, next, err := feature.Page(rows, c.Body.Page, func(s *fsm.Switch) string { return s.ID })
	if err != nil {
		return api.SwitchListAnswer{}, err
	}
	answer := api.SwitchListAnswer{Switches: []api.Switch{}, Next: next}
	for _, s := range rows {
		answer.Switches = append(answer.Switches, k.viewSwitch(state, s))
	}
	return answer, nil
}

func (k *Keeper) switchShow(ctx context.Context, c *rpc.Request[api.SwitchRef]) (api.Switch, error) {
	state, err := feature.Read(ctx, k.env, c)
	if err != nil {
		return api.Switch{}, err
	}
	s := state.Switch(c.Body.ID)
	if s == nil {
		return api.Switch{}, api.Errorf(api.KeyMissing, "no switch %q: `zeroctl switch list` shows them", c.Body.ID)
	}
	return k.viewSwitch(state, s), nil
}
