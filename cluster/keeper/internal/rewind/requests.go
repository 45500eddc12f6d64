package rewind

import (
	"context"
	"fmt"
	"time"

	"github.com/zerokeeper/zero/cluster/keeper/internal/propose"
	"github.com/zerokeeper/zero/cluster/keeper/tasks"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/rpc"
	"github.com/zerokeeper/zero/transport/wire"
)

// startTime is how long the agent may still call a server dead that it has restarted with a copy.
const startTime = 10 * time.Second

// Handlers implements feature.Feature.
func (d *Driver) Handlers() wire.Handlers {
	return wire.Handlers{
		api.RewindPlan:  rpc.Handle(d.plan, []string{"hostGroup", "target"}),
		api.RewindStart: rpc.Handle(d.start, []string{"hostGroup", "target"}),
		api.RewindShow:  rpc.Handle(d.show, []string{"hostGroup"}),
		api.RewindAbort: rpc.Handle(d.abort, []string{"hostGroup", "reason"}),
	}
}

// current returns a host group from the newest state of a proven leader.
func (d *Driver) current(ctx context.Context, name string) (*fsm.State, *fsm.HostGroup, error) {
	if err := d.Env.Leads(); err != nil {
		return nil, nil, err
	}
	state, err := d.Env.Store.Linearizable(ctx)
	if err != nil {
		return nil, nil, err
	}
	if g := state.Group(name); g != nil && !g.Removed {
		return state, g, nil
	}
	return nil, nil, api.Errorf(api.KeyMissing, "no host group %q: `zeroctl group list` shows them", name)
}

func (d *Driver) start(ctx context.Context, c *rpc.Request[api.RewindStartRequest]) (api.Rewind, error) {
	state, g, err := d.current(ctx, c.Body.HostGroup)
	if err != nil {
		return api.Rewind{}, err
	}
	if _, again, err := propose.Replied(state, c.Raw); again || err != nil {
		return d.View(state, g), err
	}
	address, err := d.admit(ctx, state, g, c.Body)
	if err != nil {
		return api.Rewind{}, err
	}
	return d.change(ctx, c.Raw, g.Name, &fsm.StartRewind{
		Group: g.Name, Generation: g.Generation, Address: address, Target: storedTarget(c.Body.Target), KeyRef: c.Body.KeyRef, By: c.Caller.ID,
	})
}

func storedTarget(t api.RewindTarget) fsm.RewindTarget {
	return fsm.RewindTarget{ToTime: t.ToTime, ToGTID: t.ToGTID, BeforeGTID: t.BeforeGTID, Backup: t.Backup, AsOf: t.AsOf}
}

func shownTarget(t fsm.RewindTarget) api.RewindTarget {
	return api.RewindTarget{ToTime: t.ToTime, ToGTID: t.ToGTID, BeforeGTID: t.BeforeGTID, Backup: t.Backup, AsOf: t.AsOf}
}

func (d *Driver) abort(ctx context.Context, c *rpc.Request[api.RewindRef]) (api.Rewind, error) {
	if _, _, err := d.current(ctx, c.Body.HostGroup); err != nil {
		return api.Rewind{}, err
	}
	return d.change(ctx, c.Raw, c.Body.HostGroup, &fsm.AbortRewind{Group: c.Body.HostGroup, Reason: c.Body.Reason})
}

// change proposes an operator's command, and shows the rewind after it.
func (d *Driver) change(ctx context.Context, req *wire.Request, group string, c fsm.Command) (api.Rewind, error) {
	if _, err := d.Env.Propose(ctx, req, c); err != nil {
		return api.Rewind{}, err
	}
	state := d.Env.Store.State()
	view := d.View(state, state.Group(group))
	d.Env.Log.Warn("an operator has started or aborted an in-place PITR", "request", req.Name, "group", group, "rewind", view.ID, "target", view.Target)
	return view, nil
}

func (d *Driver) show(ctx context.Context, c *rpc.Request[api.RewindRef]) (api.Rewind, error) {
	state, g, err := d.current(ctx, c.Body.HostGroup)
	switch {
	case err != nil:
		return api.Rewind{}, err
	case g.Rewind.ID == "":
		return api.Rewind{}, api.Errorf(api.KeyMissing, "the keepers know no in-place PITR of host group %s", g.Name)
	}
	return d.View(state, g), nil
}

// View combines a group's last rewind with its progress, which only the leader knows.
func (d *Driver) View(state *fsm.State, g *fsm.HostGroup) api.Rewind {
	w := g.Rewind
	view := api.Rewind{
		ID: w.ID, HostGroup: g.Name, Address: w.Address, Target: shownTarget(w.Target), Copy: w.Target.Copy, By: w.By, State: w.State,
		Open: w.IsOpen(), Committed: w.Committed(), WritesOpen: g.Open() && g.Site.Writes(), Generation: w.Generation,
		StartedMS: time.Unix(0, w.Started).UnixMilli(), SinceMS: time.Unix(0, w.Since).UnixMilli(),
		Position: w.Position, Abandoned: w.WayBack(), OldData: w.OldData, Notes: w.Notes, Error: w.Error,
		Replicas: tasks.Abandoned(d.Env, state, g),
	}
	if waits, known := d.waits.Load(g.Name); known && w.IsOpen() {
		view.Waits = waits.(string)
	}
	beat := d.Presence.Agent(w.Address)
	starts := w.Target.IsCopy() && w.State == fsm.RewindCommitting && d.Env.Now().Sub(time.Unix(0, w.Since)) < startTime
	lost := beat.Silent || beat.Dead && !starts
	if w.IsOpen() && beat.Silent {
		view.Waits = "the agent of " + w.Address + " is silent: start it"
		if w.Undecided() && w.State != fsm.RewindUndoing {
			view.Waits += ", or give up with `zeroctl backup rewind " + g.Name + " --abort REASON`"
		}
	}
	if w.Closed && w.Committed() && len(view.Replicas) > 0 && lost {
		again := "the in-place PITR with `--on " + view.Replicas[0].Address + "`"
		if w.Target.IsCopy() {
			again = "the copy with `zeroctl site follow " + g.Name + "`"
		}
		view.Waits = fmt.Sprintf("%s does not answer: repair it, or if it is lost, repeat %s", w.Address, again)
	}
	report := d.report(w)
	if w.State == fsm.RewindFinishing {
		report, _ = tasks.RewindBackup(d.Env, state, g)
	}
	if report.State == api.TaskRunning {
		view.Progress = &report
	}
	if w.Closed && !w.IsOpen() {
		view.Waits = "writes stay closed until a " + w.Target.Noun() + " succeeds"
	}
	return view
}
