package keeper

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/zerokeeper/zero/cluster/keeper/internal/display"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/rpc"
)

// groupMaintenance puts a host group into maintenance, or takes it out.
func (k *Keeper) groupMaintenance(ctx context.Context, c *rpc.Request[api.GroupMaintenanceRequest]) (rpc.None, error) {
	if err := k.leads(); err != nil {
		return rpc.None{}, err
	}
	if c.Body.ForMS < 0 || c.Body.ForMS > (366*24*time.Hour).Milliseconds() {
		return rpc.None{}, api.Errorf(api.BadRequest, "forMs %d: want up to a year", c.Body.ForMS)
	}
	_, err := k.env.Propose(ctx, c.Raw, &fsm.SetMaintenance{
		Group: c.Body.HostGroup, On: c.Body.On, By: c.Caller.ID, Reason: c.Body.Reason, For: c.Body.ForMS * int64(time.Millisecond),
	})
	if err == nil {
		k.log.Info("maintenance", "group", c.Body.HostGroup, "on", c.Body.On, "by", c.Caller.ID, "reason", c.Body.Reason)
	}
	return rpc.None{}, err
}

// brakeSet puts the brake on, or takes it off.
func (k *Keeper) brakeSet(ctx context.Context, c *rpc.Request[api.BrakeRequest]) (rpc.None, error) {
	if err := k.leads(); err != nil {
		return rpc.None{}, err
	}
	_, err := k.env.Propose(ctx, c.Raw, &fsm.SetBrake{On: c.Body.On, By: c.Caller.ID, Reason: c.Body.Reason})
	if err == nil {
		k.log.Warn("brake", "on", c.Body.On, "by", c.Caller.ID, "reason", c.Body.Reason)
	}
	return rpc.None{}, err
}

// switchAck records who acknowledged a switch.
func (k *Keeper) switchAck(ctx context.Context, c *rpc.Request[api.SwitchRef]) (rpc.None, error) {
	if err := k.leads(); err != nil {
		return rpc.None{}, err
	}
	_, err := k.env.Propose(ctx, c.Raw, &fsm.AckSwitch{ID: c.Body.ID, By: c.Caller.ID, Reason: c.Body.Reason})
	if err == nil {
		k.log.Info("switch acknowledged", "switch", c.Body.ID, "by", c.Caller.ID, "reason", c.Body.Reason)
	}
	return rpc.None{}, err
}

// refusals holds each host group's last refused request or rolled-back automatic failover, in this keeper's memory. A
// refused request has no switch record.
type refusals struct {
	mu   sync.Mutex
	last map[string]api.Refused
}

// note stores a refusal, and ignores transient errors. It also ignores SwitchInProgress, which every further proxy gets
// for the same outage.
func (r *refusals) note(state *fsm.State, at time.Time, request *fsm.RequestSwitch, err error) {
	code, msg := api.CodeOf(err)
	switch code {
	case api.SwitchInProgress, api.NotLeader, api.NoLeader, api.NotReady, api.OutcomeUnknown, api.Deadline, api.Cancelled, api.Busy, api.SessionGone:
		return
	}
	if state.Group(request.Group) == nil {
		return // unknown names must not fill the map
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.last == nil {
		r.last = map[string]api.Refused{}
	}
	failovers := r.last[request.Group].Failovers
	if request.Kind == fsm.KindFailover && !request.ByOperator && code != api.PrimaryAlive {
		failovers++
	}
	r.last[request.Group] = api.Refused{Time: at.UTC(), By: request.RequestedBy, Reason: request.Reason, Code: code, Error: msg, Failovers: failovers}
}

// alive resets the count of refused failovers.
func (r *refusals) alive(group string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if last, ok := r.last[group]; ok && last.Failovers > 0 {
		last.Failovers = 0
		r.last[group] = last
	}
}

func (r *refusals) of(group string) *api.Refused {
	r.mu.Lock()
	defer r.mu.Unlock()
	if last, ok := r.last[group]; ok {
		return &last
	}
	return nil
}

// viewHold returns an active hold, or nil.
func viewHold(h fsm.Hold, now time.Time) *api.Hold {
	if !h.Active(now.UnixNano()) {
		return nil
	}
	view := &api.Hold{By: h.By, Reason: h.Reason, Since: display.Time(h.Since)}
	if h.Until != 0 {
		until := display.Time(h.Until)
		view.Until = &until
	}
	return view
}

func viewPending(g *fsm.HostGroup, now time.Time) *api.PendingAck {
	id, until := g.AckPending(now.UnixNano())
	if id == "" {
		return nil
	}
	return &api.PendingAck{Switch: id, Until: display.Time(until)}
}

// viewHeld adds the holds on a group's automatic switches.
func (k *Keeper) viewHeld(view *api.Group, state *fsm.State, g *fsm.HostGroup) {
	now := k.cfg.Now()
	view.Maintenance, view.Brake = viewHold(g.Maintenance, now), viewHold(state.Brake(), now)
	view.AckPending, view.CooldownLeftMS = viewPending(g, now), g.CooldownLeft(now.UnixNano()).Milliseconds()
}

// viewDetail is everything about one group.
func (k *Keeper) viewDetail(state *fsm.State, g *fsm.HostGroup) *api.GroupDetail {
	view := &api.GroupDetail{Settings: viewSettings(g.Settings), Refused: k.refusals.of(g.Name), Proxies: []api.Proxy{}, Agents: []api.Agent{}, Obstacles: k.obstacles(state, g), Vetoes: k.hooks.Vetoes()}
	for id, into := range map[string]**api.Switch{g.OpenSwitch: &view.Open, g.LastSwitch: &view.Last} {
		if s := state.Switch(id); s != nil {
			one := k.viewSwitch(state, s)
			*into = &one
		}
	}
	for _, p := range k.viewProxies(state) {
		if p.Cluster == g.Cluster {
			view.Proxies = append(view.Proxies, p)
		}
	}
	for _, a := range k.viewAgents(state) {
		if slices.Contains(g.Datasources, a.Address) {
			view.Agents = append(view.Agents, a)
		}
	}
	return view
}

func viewSettings(s fsm.Settings) api.GroupSettings {
	ms := func(nanos int64) int64 { return time.Duration(nanos).Milliseconds() }
	policy := s.Policy
	if policy == "" {
		policy = fsm.PolicyLossless
	}
	return api.GroupSettings{
		EnableSwitch: s.EnableSwitch, AutoFailover: s.AutoFailover, Policy: policy, NeedVote: s.NeedVote, VoteRatio: s.VoteRatio, Probes: s.Probes,
		NeedLoadCheck: s.NeedLoadCheck, SafeLoad: float64(s.SafeLoad) / 1000, NeedBinlogCheck: s.NeedBinlogCheck, SafeBinlogDelay: s.SafeBinlogDelay,
		BinlogWaitMS: ms(s.BinlogWait), FrequencyMS: ms(s.Cooldown), DrainTimeoutMS: ms(s.DrainTimeout), FenceTimeoutMS: ms(s.FenceTimeout),
		AutoAckAfterMS: ms(s.AckAfter), SafeLagMS: ms(s.SafeLag), Prefer: s.Prefer, Never: s.Never, AutoClone: s.AutoClone,
	}
}

// viewNight adds a switch's warnings, acknowledgement and hook results.
func (k *Keeper) viewNight(view *api.Switch, state *fsm.State, s *fsm.Switch) {
	view.Warnings = s.Warnings
	if s.Acked.By != "" {
		view.Ack = &api.Ack{By: s.Acked.By, Reason: s.Acked.Reason, Time: display.Time(s.Acked.Time)}
	}
	if g := state.Group(s.Group); g != nil && g.Pending.Switch == s.ID {
		view.AckPending = viewPending(g, k.cfg.Now())
	}
	for _, h := range s.Hooks {
		view.Hooks = append(view.Hooks, api.SwitchHook{
			Hook: h.Hook, Event: h.Event, OK: h.OK, Note: h.Note, Keeper: h.Keeper, Time: display.Time(h.Time), TookMS: milliseconds(h.Took), Tries: h.Tries,
		})
	}
}

// heldProblems reports every hold on automatic switches.
func (k *Keeper) heldProblems(state *fsm.State, add func(format string, args ...any)) {
	now := k.cfg.Now()
	if brake := state.Brake(); brake.Active(now.UnixNano()) {
		add("THE BRAKE IS ON, %s: nothing is switched automatically in the whole cluster", brake)
	}
	for _, g := range state.Groups() {
		if g.Maintenance.Active(now.UnixNano()) {
			add("host group %s is in maintenance, %s", g.Name, g.Maintenance)
		}
		if id, until := g.AckPending(now.UnixNano()); id != "" {
			add("failover %s of host group %s is not acknowledged: the next automatic failover waits for `zeroctl switch ack %s`, or until %s", id, g.Name, id, display.Time(until).Format(time.RFC3339))
		}
	}
}
