package health

import (
	"cmp"
	"context"
	"slices"

	"github.com/zerokeeper/zero/cluster/keeper/directory"
	"github.com/zerokeeper/zero/cluster/keeper/feature"
	"github.com/zerokeeper/zero/cluster/keeper/internal/fleet"
	"github.com/zerokeeper/zero/cluster/keeper/internal/scope"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/finding"
	"github.com/zerokeeper/zero/transport/rpc"
)

func (r *Reporter) clusterView(ctx context.Context, c *rpc.Request[struct{}]) (api.ClusterViewAnswer, error) {
	late := r.awaitChecks(ctx)
	state, err := feature.Read(ctx, r.Env, c)
	if err != nil {
		return api.ClusterViewAnswer{}, err
	}
	view := api.ClusterViewAnswer{
		ClusterID: state.ClusterID(), Epoch: state.Epoch(), Members: r.Env.Members(), FeatureLevel: state.FeatureLevel(),
		Groups: []api.Group{}, Agents: r.viewAgents(state), KeeperDisks: r.Rehearsal.Disks(),
	}
	view.Proxies, view.LocalProxies = splitLocal(r.viewProxies(state))
	for _, m := range view.Members {
		if m.Leader {
			view.Leader = m
		}
	}
	for _, g := range state.Groups() {
		view.Groups = append(view.Groups, r.viewGroup(state, g))
	}
	view.Nodes, view.Brake = directory.Nodes(state), viewHold(state.Brake(), r.Env.Now())
	view.Trust, view.Findings = r.Trust.Summary(state), append(r.findings(state), late...)
	for i, g := range view.Groups {
		if r.leading() {
			protections := r.protections(state, state.Group(g.Name), g, view.Findings)
			losses := r.singleLosses(state, state.Group(g.Name), protections[0])
			view.Groups[i].Protections, view.Groups[i].SingleLosses = append(protections, spareServer(losses)), losses
		}
	}
	view.Problems = finding.Lines(view.Findings)
	return view, nil
}

func (r *Reporter) groupList(ctx context.Context, c *rpc.Request[api.GroupListRequest]) (api.GroupListAnswer, error) {
	state, err := feature.Read(ctx, r.Env, c)
	if err != nil {
		return api.GroupListAnswer{}, err
	}
	if err := scope.Group(state, c.Caller, c.Body.Name); err != nil {
		return api.GroupListAnswer{}, err
	}
	groups := []api.Group{}
	for _, g := range state.Groups() {
		if c.Body.Name == "" || c.Body.Name == g.Name {
			view := r.viewGroup(state, g)
			if c.Body.Name != "" {
				view.Detail = r.viewDetail(state, g)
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

func (r *Reporter) proxyList(ctx context.Context, c *rpc.Request[api.ProxyListRequest]) (api.ProxyListAnswer, error) {
	state, err := feature.Read(ctx, r.Env, c)
	if err != nil {
		return api.ProxyListAnswer{}, err
	}
	proxies, next, err := feature.Page(r.viewProxies(state), c.Body.Page, func(p api.Proxy) string { return fleet.ProxyKey(p.Cluster, p.ID) })
	return api.ProxyListAnswer{Proxies: proxies, Next: next}, err
}

func (r *Reporter) agentList(ctx context.Context, c *rpc.Request[api.AgentListRequest]) (api.AgentListAnswer, error) {
	state, err := feature.Read(ctx, r.Env, c)
	if err != nil {
		return api.AgentListAnswer{}, err
	}
	agents, next, err := feature.Page(r.viewAgents(state), c.Body.Page, func(a api.Agent) string { return a.Address })
	return api.AgentListAnswer{Agents: agents, Next: next}, err
}

func (r *Reporter) switchList(ctx context.Context, c *rpc.Request[api.SwitchListRequest]) (api.SwitchListAnswer, error) {
	state, err := feature.Read(ctx, r.Env, c)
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
		answer.Switches = append(answer.Switches, r.viewSwitch(state, s))
	}
	return answer, nil
}

func (r *Reporter) switchShow(ctx context.Context, c *rpc.Request[api.SwitchRef]) (api.Switch, error) {
	state, err := feature.Read(ctx, r.Env, c)
	if err != nil {
		return api.Switch{}, err
	}
	s := state.Switch(c.Body.ID)
	if s == nil {
		return api.Switch{}, api.Errorf(api.KeyMissing, "no switch %q: `zeroctl switch list` shows them", c.Body.ID)
	}
	return r.viewSwitch(state, s), nil
}
