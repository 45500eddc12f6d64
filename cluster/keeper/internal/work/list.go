package work

import (
	"context"

	"github.com/zerokeeper/zero/cluster/keeper/feature"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/rpc"
)

// manyGroups is the number of host groups above which the list leaves out finished work, so that it fits one frame.
const manyGroups = 100

func (f *Feature) list(ctx context.Context, c *rpc.Request[struct{}]) (api.WorkListAnswer, error) {
	state, err := feature.Read(ctx, f.Env, c)
	if err != nil {
		return api.WorkListAnswer{}, err
	}
	tasks, err := f.tasks(ctx, api.TaskListRequest{})
	if err != nil {
		return api.WorkListAnswer{}, err
	}
	groups := state.Groups()
	finished := len(groups) <= manyGroups
	list := api.WorkListAnswer{Sites: map[string]api.Site{}}
	seen := map[[2]string]bool{}
	for _, t := range tasks {
		kind := [2]string{t.HostGroup, t.Kind}
		if t.State == api.TaskRunning || finished && !seen[kind] {
			list.Tasks = append(list.Tasks, t)
		}
		seen[kind] = true
	}
	for _, row := range fsm.RollingRestarts(state) {
		list.Restarts = append(list.Restarts, f.view(state, row))
	}
	for _, g := range groups {
		f.addGroup(&list, state, g, finished)
	}
	if c.Caller.Identity != nil && state.Trust() != nil {
		f.addRotations(ctx, &list)
	}
	return list, nil
}

// addGroup leaves out the details, which each record's own request has.
func (f *Feature) addGroup(list *api.WorkListAnswer, state *fsm.State, g *fsm.HostGroup, finished bool) {
	s := state.Switch(g.OpenSwitch)
	if s == nil && finished {
		s = state.Switch(g.LastSwitch)
	}
	if s != nil {
		view := f.Switch(state, s)
		view.Checks, view.Votes, view.Proxies, view.Replicas, view.Hooks = nil, nil, nil, nil, nil
		view.Steps = view.Steps[:min(len(view.Steps), 1)]
		list.Switches = append(list.Switches, view)
	}
	if g.Rewind.IsOpen() || finished && g.Rewind.ID != "" {
		list.Rewinds = append(list.Rewinds, f.Rewind(state, g))
	}
	if v := f.Verification(state, g); v != nil && v.Run != nil && (finished || v.Run.State == api.TaskRunning) {
		v.Run.Uncompared = nil
		list.Verifications = append(list.Verifications, api.Verification{HostGroup: g.Name, Summary: v.Summary, Run: v.Run})
	}
	if site := f.Site(state, g); site != nil {
		list.Sites[g.Name] = *site
	}
}

func (f *Feature) addRotations(ctx context.Context, list *api.WorkListAnswer) {
	if f.Env.Leads() != nil {
		list.Unread = append(list.Unread, "only the leader knows the rotations")
		return
	}
	if err := f.ask(ctx, api.SecretRotation, struct{}{}, &list.Passwords); err != nil {
		list.Unread = append(list.Unread, "the rotation of passwords: "+err.Error())
	}
	if err := f.ask(ctx, api.TrustRotation, struct{}{}, &list.Keys); err != nil {
		list.Unread = append(list.Unread, "the rotation of keys: "+err.Error())
	}
}

// tasks returns all matching clones and backups, the newest first.
func (f *Feature) tasks(ctx context.Context, request api.TaskListRequest) (all []api.Task, _ error) {
	request.Limit = 5000
	for {
		var page api.TaskListAnswer
		if err := f.ask(ctx, api.TaskList, request, &page); err != nil {
			return nil, err
		}
		all = append(all, page.Tasks...)
		if page.Next == "" {
			return all, nil
		}
		request.Cursor = page.Next
	}
}
