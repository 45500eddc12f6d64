package tasks

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/zerokeeper/zero/cluster/keeper/internal/position"
	"github.com/zerokeeper/zero/cluster/keeper/internal/stops"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/finding"
	"github.com/zerokeeper/zero/transport/gtid"
	"github.com/zerokeeper/zero/transport/rpc"
	"github.com/zerokeeper/zero/transport/wait"
)

const (
	// reportLook is the pause between two looks for an ordered restart in the heartbeats.
	reportLook = 10 * time.Millisecond
	// maxRestartID bounds a restart's id, in bytes.
	maxRestartID = 128
)

// restartView is the input of the decisions about a group's restart.
type restartView struct {
	view
	apart map[string]string // why a replica stays outside the record
}

func (f *Feature) restartViewOf(state *fsm.State, g *fsm.HostGroup) restartView {
	r := restartView{viewOf(f.env, state, g), map[string]string{}}
	for _, address := range g.Datasources {
		r.apart[address] = state.Apart(g, address)
	}
	return r
}

func (f *Feature) restartPlan(ctx context.Context, c *rpc.Request[api.RestartPlanRequest]) (api.RestartPlanAnswer, error) {
	state, err := f.current(ctx)
	if err != nil {
		return api.RestartPlanAnswer{}, err
	}
	g, err := groupNamed(state, c.Body.HostGroup)
	if err != nil {
		return api.RestartPlanAnswer{}, err
	}
	reach, err := gtid.Parse(c.Body.Reach)
	if err != nil {
		return api.RestartPlanAnswer{}, api.Errorf(api.BadRequest, "reach: %v", err)
	}
	r := f.restartViewOf(state, g)
	answer := api.RestartPlanAnswer{Position: r.servers[r.primary()].Position}
	if err := r.calm(); err != nil {
		_, answer.Obstacle = api.CodeOf(err)
	}
	for _, address := range g.Datasources {
		answer.Servers = append(answer.Servers, api.RestartServer{
			Address: address, Primary: address == r.primary(), HandsOff: r.apart[address] == fsm.ApartHandsOff, UptimeS: r.servers[address].UptimeS,
			Unable: r.unable(address), Unsettled: r.unsettled(address, reach), Last: r.last(address), Restart: r.servers[address].restart(),
			Rebuild: r.servers[address].Tasks.Rebuild, StopCost: r.stops().Cost(address).Text,
		})
	}
	return answer, nil
}

// restartStart orders a restart, and waits for its first report. The next caller's checks thus see this restart.
func (f *Feature) restartStart(ctx context.Context, c *rpc.Request[api.RestartStartRequest]) (rpc.None, error) {
	key := fsm.TaskKey{Address: c.Body.Address, Kind: api.TaskRestart, ID: c.Body.ID}
	if key.ID == "" || len(key.ID) > maxRestartID {
		return rpc.None{}, api.Errorf(api.BadRequest, "a restart needs an id of 1 to %d bytes", maxRestartID)
	}
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	select {
	case f.restarting <- struct{}{}:
		defer func() { <-f.restarting }()
	case <-ctx.Done():
		return rpc.None{}, api.Errorf(api.Busy, "another restart is being ordered")
	}
	state, err := f.decidable(ctx, around(key.Address), func(state *fsm.State, v view) error {
		if f.reported(key) {
			return nil
		}
		return f.restartViewOf(state, v.group).mayRestart(key.Address, c.Body.AllowLast)
	})
	if err != nil {
		return rpc.None{}, err
	}
	g, _ := state.GroupOf(key.Address)
	if g == nil {
		return rpc.None{}, noDatasource(key.Address)
	}
	if f.reported(key) {
		return rpc.None{}, nil
	}
	release, err := f.admit(stops.Job{Work: stops.Restart, Address: key.Address, ID: key.ID}, func(state *fsm.State, v view) error {
		return f.restartViewOf(state, v.group).mayRestart(key.Address, c.Body.AllowLast)
	})
	if err != nil {
		return rpc.None{}, err
	}
	defer release()
	f.env.Log.Info("a server is to be restarted", "group", g.Name, "datasource", key.Address, "id", key.ID, "by", c.Caller.ID)
	return rpc.None{}, f.orderRestart(ctx, key)
}

// orderRestart returns when the agent reports the restart.
func (f *Feature) orderRestart(ctx context.Context, key fsm.TaskKey) error {
	if err := f.env.Agents.Order(ctx, key.Address, api.RestartDatasource, api.RestartDatasourceRequest{ID: key.ID}, nil); err != nil {
		return err
	}
	for !f.reported(key) {
		if !wait.Sleep(ctx, reportLook) {
			return api.Errorf(api.OutcomeUnknown, "the agent of %s took the order, and has not reported the restart", key.Address)
		}
	}
	return nil
}

func (f *Feature) reported(key fsm.TaskKey) bool {
	beat, fresh := f.env.Agents.Beat(key.Address)
	_, ok := server{AgentHeartbeatRequest: beat, fresh: fresh}.report(key)
	return ok
}

// restart returns the newest restart that the agent reports, or nil.
func (s server) restart() *api.TaskReport {
	for _, r := range slices.Backward(s.Tasks.Reports) {
		if s.fresh && r.Kind == api.TaskRestart {
			return &r
		}
	}
	return nil
}

// mayRestart checks that one server may restart now.
func (r restartView) mayRestart(address string, allowLast bool) error {
	switch {
	case address == r.primary():
		return refused("%s is the primary of host group %s: switch to another server first", address, r.group.Name)
	case r.apart[address] == fsm.ApartHandsOff:
		return refused("%s is in maintenance mode", address)
	case r.unable(address) != "":
		return refused("%s", r.unable(address))
	}
	if err := r.calm(); err != nil {
		return r.stops().Cost(address).Explain(err)
	}
	if follows := r.last(address); follows != "" && !allowLast {
		return refused("%s", follows)
	}
	return nil
}

// calm fails unless every server that zero manages runs in its role, and no task conflicts with a restart.
func (r restartView) calm() error {
	if err := r.stops().Obstacle(stops.Restart, ""); err != nil {
		return err
	}
	for _, address := range r.group.Datasources {
		if why := r.unsettled(address, gtid.Set{}); why != "" && r.apart[address] != fsm.ApartHandsOff {
			return refused("%s: see `zeroctl status`", why)
		}
	}
	return nil
}

// unable says why a server's agent cannot restart it, or "". A silent agent makes its server unsettled instead.
func (r restartView) unable(address string) string {
	for _, f := range r.servers[address].Findings {
		if f.Kind == string(finding.OptionFilesUnsafe) {
			return address + ": " + f.Text
		}
	}
	switch s := r.servers[address]; {
	case !s.fresh || s.Tasks.CanRestart:
		return ""
	case s.Tasks.CanClone:
		return fmt.Sprintf("the agent of %s (version %s) is too old to restart its server: upgrade it", address, s.Version)
	}
	return fmt.Sprintf("the agent of %s cannot start its server: it needs --clone-start-command, and a version that knows restarts", address)
}

// unsettled says why a server does not run in its role, or returns "". A replica must have applied the position reach.
func (r restartView) unsettled(address string, reach gtid.Set) string {
	s := r.servers[address]
	switch {
	case !s.fresh:
		return "the agent of " + address + " is silent"
	case !s.alive():
		return address + " does not answer its agent"
	case address == r.primary() && !r.primaryOpen():
		return "the primary " + address + " is read-only"
	case address == r.primary():
		return ""
	case s.Unfit != "":
		return address + ": " + s.Unfit
	case !s.Receiving || s.Source != r.primary() || s.LagMS < 0:
		return address + " does not replicate from " + r.primary()
	case r.apart[address] == "" && r.group.Replica(address) != fsm.ReplicaMember:
		return address + " is not a semi-sync replica yet"
	case r.apart[address] == "" && s.SemiSync.Managed && !s.SemiSync.Replica:
		return address + " does not acknowledge yet"
	}
	applied, unreadable := gtid.Parse(s.Applied)
	if s.DelayS == 0 && !reach.Empty() && (unreadable != nil || !applied.Covers(reach)) {
		return fmt.Sprintf("%s has applied %s, and must reach %s", address, position.Brief(s.Applied), position.Text(reach))
	}
	return ""
}

// last says what follows from the restart of the only replica that acknowledges commits. It is "" for any other server.
func (r restartView) last(address string) string {
	if cost := r.stops().Cost(address); cost.Last {
		return cost.Text
	}
	return ""
}
