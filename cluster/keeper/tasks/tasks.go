package tasks

import (
	"cmp"
	"context"
	"slices"
	"sync/atomic"
	"time"

	"github.com/zerokeeper/zero/cluster/keeper/feature"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/rpc"
	"github.com/zerokeeper/zero/transport/wire"
)

// callTimeout bounds one order or proposal.
const callTimeout = 8 * time.Second

// Feature serves the requests about clones, backups and restarts.
type Feature struct {
	// OtherSite says whether a group has a second site, and what that has applied; "" is unknown. It may be nil.
	OtherSite func(*fsm.State, *fsm.HostGroup) (position string, exists bool)

	env       *feature.Env
	donations donations
	term      atomic.Uint64 // in which this keeper last led

	restarting chan struct{} // one token, held while a restart is ordered
}

// New returns the feature.
func New(env *feature.Env) *Feature { return &Feature{env: env, restarting: make(chan struct{}, 1)} }

// Handlers implements [feature.Feature].
func (f *Feature) Handlers() wire.Handlers {
	return wire.Handlers{
		api.CloneStart:   rpc.Handle(f.cloneStart, []string{"address"}),
		api.CloneCancel:  rpc.Handle(f.cloneCancel, []string{"address"}),
		api.BackupCreate: rpc.Handle(f.backupCreate, []string{"hostGroup"}),
		api.TaskList:     rpc.Handle(f.list, nil),
		api.RestartPlan:  rpc.Handle(f.restartPlan, []string{"hostGroup"}),
		api.RestartStart: rpc.Handle(f.restartStart, []string{"id", "address"}),
		api.ServerRepair: rpc.Handle(f.repair, []string{"id", "address", "kind"}),
		api.ClonePermit:  rpc.Handle(f.permit, []string{"id"}),
		api.DonorPermit:  rpc.Handle(f.donorPermit, []string{"id", "recipient"}),
		api.AdoptGTIDs:   rpc.Handle(f.adopt, []string{"gtids"}),
		api.BinlogNeeds:  rpc.Handle(f.binlogNeeds, nil),
	}
}

// current returns the newest state on a proven leader, whatever consistency the caller has asked for.
func (f *Feature) current(ctx context.Context) (*fsm.State, error) {
	if err := f.env.Leads(); err != nil {
		return nil, err
	}
	return f.env.Store.Linearizable(ctx)
}

// groupOf returns the current view of a datasource's host group.
func (f *Feature) groupOf(ctx context.Context, address string) (view, error) {
	state, err := f.current(ctx)
	if err != nil {
		return view{}, err
	}
	return f.groupIn(state, address)
}

func (f *Feature) groupIn(state *fsm.State, address string) (view, error) {
	g, _ := state.GroupOf(address)
	if g == nil {
		return view{}, noDatasource(address)
	}
	return viewOf(f.env, state, g), nil
}

func noDatasource(address string) error {
	return api.Errorf(api.KeyMissing, "no host group has the server %q: `zeroctl status` shows the addresses", address)
}

func groupNamed(state *fsm.State, name string) (*fsm.HostGroup, error) {
	if g := state.Group(name); g != nil && !g.Removed {
		return g, nil
	}
	return nil, api.Errorf(api.KeyMissing, "no host group %q: `zeroctl group list` shows them", name)
}

func (f *Feature) list(ctx context.Context, c *rpc.Request[api.TaskListRequest]) (api.TaskListAnswer, error) {
	state, err := feature.Read(ctx, f.env, c)
	if err != nil {
		return api.TaskListAnswer{}, err
	}
	want, list := c.Body, []api.Task{}
	if g, _ := state.GroupOf(want.Address); g == nil && want.Address != "" {
		return api.TaskListAnswer{}, noDatasource(want.Address)
	}
	if _, err := groupNamed(state, want.HostGroup); err != nil && want.HostGroup != "" {
		return api.TaskListAnswer{}, err
	}
	is := func(want, have string) bool { return want == "" || want == have }
	for _, g := range state.Groups() {
		v := viewOf(f.env, state, g)
		for _, t := range v.tasks {
			if is(want.HostGroup, g.Name) && is(want.Address, t.Key.Address) && is(want.Kind, t.Key.Kind) && is(want.ID, t.Key.ID) {
				list = append(list, v.show(t))
			}
		}
	}
	slices.SortStableFunc(list, func(a, b api.Task) int { return cmp.Compare(b.StartedMS, a.StartedMS) })
	list, next, err := feature.Page(list, want.Page, func(t api.Task) string { return t.Address + "/" + t.Kind + "/" + t.ID })
	return api.TaskListAnswer{Tasks: list, Next: next}, err
}

func (f *Feature) cloneCancel(ctx context.Context, c *rpc.Request[api.CloneCancelRequest]) (api.Task, error) {
	address := c.Body.Address
	v, err := f.groupOf(ctx, address)
	if err != nil {
		return api.Task{}, err
	}
	clones := v.history(address, fsm.TaskClone)
	if len(clones) == 0 || !clones[0].Running() {
		return api.Task{}, refused("no clone of %s is running: see `zeroctl clone status %s`", address, address)
	}
	if err := v.mayCancel(clones[0]); err != nil && !c.Body.Force {
		return api.Task{}, err
	}
	f.env.Log.Info("a clone is to be cancelled", "datasource", address, "id", clones[0].Key.ID, "by", c.Caller.ID)
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	return v.show(clones[0]), f.env.Agents.Order(ctx, address, api.CancelClone, api.CancelCloneRequest{ID: clones[0].Key.ID}, nil)
}
