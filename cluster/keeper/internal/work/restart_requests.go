package work

import (
	"cmp"
	"context"
	"math"
	"time"

	"github.com/zerokeeper/zero/cluster/keeper/internal/display"
	"github.com/zerokeeper/zero/cluster/keeper/internal/propose"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/rpc"
	"github.com/zerokeeper/zero/transport/wire"
)

const inMaintenance = "it is in maintenance mode"

func (f *Feature) beginRestart(ctx context.Context, c *rpc.Request[api.GroupRestartRequest]) (api.RollingRestart, error) {
	return f.change(ctx, c.Raw, c.Body.HostGroup, func(*fsm.State) (fsm.RollingRestart, error) {
		return f.newRestart(ctx, c.Caller.ID, c.Body)
	})
}

func (f *Feature) cancelRestart(ctx context.Context, c *rpc.Request[api.WorkRef]) (api.RollingRestart, error) {
	return f.change(ctx, c.Raw, c.Body.HostGroup, func(state *fsm.State) (fsm.RollingRestart, error) {
		old := restartOf(state, c.Body.HostGroup)
		if old == nil || old.State != fsm.TaskRunning {
			return fsm.RollingRestart{}, api.Errorf(api.TaskRefused, "no rolling restart of host group %s is running: see `zeroctl work`", c.Body.HostGroup)
		}
		row := *old
		row.State, row.Code = fsm.TaskCancelled, uint16(api.Cancelled)
		row.Error = c.Caller.ID + " has cancelled the rolling restart"
		return row, nil
	})
}

// change records an operator's decision once, also if the request is repeated.
func (f *Feature) change(ctx context.Context, req *wire.Request, group string, decide func(*fsm.State) (fsm.RollingRestart, error)) (api.RollingRestart, error) {
	state, err := f.current(ctx)
	if err != nil {
		return api.RollingRestart{}, err
	}
	_, again, err := propose.Replied(state, req)
	if err != nil {
		return api.RollingRestart{}, err
	}
	if again {
		return f.newest(state, group)
	}
	row, err := decide(state)
	if err != nil {
		return api.RollingRestart{}, err
	}
	if _, err := f.Env.Propose(ctx, req, &fsm.RecordRestart{Restart: row}); err != nil {
		return api.RollingRestart{}, err
	}
	return f.newest(f.Env.Store.State(), group)
}

// newRestart lists the servers with their processes, the primary last. The time is compared only here, so later steps need no clocks.
func (f *Feature) newRestart(ctx context.Context, by string, r api.GroupRestartRequest) (fsm.RollingRestart, error) {
	now := f.Env.Now()
	row := fsm.RollingRestart{
		Group: r.HostGroup, By: by, Reason: r.Reason, Before: cmp.Or(r.Before, now).UnixNano(), Limit: r.WaitMS * int64(time.Millisecond),
		AllowLast: r.AllowLast, AcceptDifferences: r.AcceptDifferences, CloseLockHolders: r.CloseLockHolders, Step: stepChecking,
	}
	if r.Reason == "" || r.WaitMS <= 0 || r.WaitMS > math.MaxInt64/int64(time.Millisecond) {
		return row, api.Errorf(api.BadRequest, "a rolling restart needs a reason, and a wait above 0")
	}
	plan, err := f.plan(ctx, r.HostGroup, "")
	if err != nil {
		return row, err
	}
	if plan.Obstacle != "" {
		return row, api.Errorf(api.TaskRefused, "%s", plan.Obstacle)
	}
	var primary []fsm.RollingServer
	for _, s := range plan.Servers {
		beat, _ := f.Env.Agents.Beat(s.Address)
		server := fsm.RollingServer{Address: s.Address, Process: beat.Started}
		switch {
		case s.HandsOff:
			server.Why = inMaintenance
		case !r.Before.IsZero() && time.Duration(s.UptimeS)*time.Second <= now.Sub(r.Before):
			server.Why = startedSince(row)
		case s.Primary:
			primary = append(primary, server)
		default:
			row.Left = append(row.Left, server)
		}
		if server.Why != "" {
			row.Skipped = append(row.Skipped, server)
		}
	}
	row.Left = append(row.Left, primary...)
	return row, nil
}

func startedSince(row fsm.RollingRestart) string {
	return "it has started since " + display.Time(row.Before).Format(time.RFC3339)
}

func (f *Feature) plan(ctx context.Context, group, reach string) (plan api.RestartPlanAnswer, err error) {
	err = f.ask(ctx, api.RestartPlan, api.RestartPlanRequest{HostGroup: group, Reach: reach}, &plan)
	return plan, err
}

func (f *Feature) showRestart(ctx context.Context, c *rpc.Request[api.WorkRef]) (api.RollingRestart, error) {
	state, err := f.current(ctx)
	if err != nil {
		return api.RollingRestart{}, err
	}
	return f.newest(state, c.Body.HostGroup)
}

func (f *Feature) newest(state *fsm.State, group string) (api.RollingRestart, error) {
	row := restartOf(state, group)
	if row == nil {
		return api.RollingRestart{}, api.Errorf(api.KeyMissing, "the keepers know no rolling restart of host group %q", group)
	}
	return f.view(state, row), nil
}

func restartOf(state *fsm.State, group string) *fsm.RollingRestart {
	for _, row := range fsm.RollingRestarts(state) {
		if row.Group == group {
			return row
		}
	}
	return nil
}

func (f *Feature) view(state *fsm.State, row *fsm.RollingRestart) api.RollingRestart {
	view := api.RollingRestart{
		ID: row.ID, HostGroup: row.Group, By: row.By, Before: display.Time(row.Before), Started: display.Time(row.Started),
		State: row.State, Code: api.Code(row.Code), Error: row.Error, Restarted: row.Restarted, Step: row.Step, Switch: row.Switch,
	}
	if row.Ended != 0 {
		view.Ended = display.Time(row.Ended)
	}
	for _, s := range row.Left {
		view.Left = append(view.Left, s.Address)
	}
	for _, s := range row.Skipped {
		view.Skipped = append(view.Skipped, api.SkippedServer{Address: s.Address, Reason: s.Why})
	}
	if g := state.Group(row.Group); g != nil && !g.Removed {
		view.Primary = g.Primary()
	}
	stored, _ := f.driven.Load(row.Group)
	if w, ok := stored.(waiting); ok && w.version == row.Version {
		view.Waits = w.why
	}
	return view
}
