package keeper

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/zerokeeper/zero/cluster/keeper/internal/display"
	"github.com/zerokeeper/zero/cluster/keeper/internal/fleet"
	"github.com/zerokeeper/zero/cluster/keeper/internal/switching"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
)

// viewProxies joins the stored proxies with their last heartbeats.
func (k *Keeper) viewProxies(state *fsm.State) []api.Proxy {
	list := []api.Proxy{}
	for _, row := range state.Proxies("") {
		beat := k.presence.Proxy(row)
		connected := k.conns.HasProxy(row)
		list = append(list, api.Proxy{
			ID: row.ID, Cluster: row.Cluster, Address: row.Address, Status: row.Status, ConfVersion: row.ConfVersion, ConfError: row.ConfError,
			Version: row.Version, Connected: connected, SystemInfo: beat.SystemInfo, AgeMS: ageOf(beat.Contact),
		})
	}
	return list
}

func ageOf(c fleet.Contact) int64 {
	if !c.Heard {
		return -1
	}
	return c.Age.Milliseconds()
}

// viewAgents joins the stored agents with their last heartbeats.
func (k *Keeper) viewAgents(state *fsm.State) []api.Agent {
	list := []api.Agent{}
	for _, row := range state.Agents() {
		beat := k.presence.Agent(row.Address)
		connected := k.conns.HasAgent(row.Address)
		list = append(list, api.Agent{
			ID: row.ID, Address: row.Address, Status: row.Status, Version: row.Version, ServerID: row.ServerID, Role: beat.Role, ReadOnly: beat.ReadOnly,
			Alarm: beat.Alarm, Zone: row.Zone, Connected: connected, MySQL: beat.MySQL, SystemInfo: beat.SystemInfo, AgeMS: ageOf(beat.Contact),
			LagMS: lagOf(beat.AgentHeartbeatRequest), Position: beat.Position, Received: beat.Received, Applied: beat.Applied,
		})
	}
	return list
}

func (k *Keeper) viewGroup(state *fsm.State, g *fsm.HostGroup) api.Group {
	view := api.Group{
		Name: g.Name, Cluster: g.Cluster, Writable: g.Writable, Primary: g.Datasources[g.Writable], Datasources: []api.GroupMember{},
		Stamp: fleet.StampOf(state, g), Committed: g.Committed, OpenSwitch: g.OpenSwitch, LastSwitch: g.LastSwitch,
		Failsafe: g.Settings.Failsafe,
		Policy:   cmp.Or(g.Settings.Policy, fsm.PolicyLossless),
	}
	if d := g.Degraded; d.On() {
		view.Degraded = &api.Degraded{SinceMS: d.Since / int64(time.Millisecond), Why: d.Why, By: d.By, Restoring: d.Restoring}
	}
	view.HungAfterMS = time.Duration(g.Settings.HungAfter).Milliseconds()
	view.Frozen, view.Thawed = g.Frozen, g.Thawed
	var says []string
	if g.IsFrozen() && k.term.current() != 0 {
		view.Waits, says = k.freezer.Progress(state, g)
	}
	for i, address := range g.Datasources {
		member := api.GroupMember{Index: i, Address: address, Agent: "none", Replica: g.Replica(address)}
		if says != nil {
			member.Says = says[i]
		}
		if a := state.Agent(address); a != nil {
			beat := k.presence.Agent(address)
			member.ServerID, member.Agent, member.Listen = a.ServerID, a.Status, a.Listen
			if beat.Heard {
				member.Role, member.ReadOnly, member.Alarm = beat.Role, beat.ReadOnly, beat.Alarm
			}
		}
		if i == g.Writable && member.Agent == "none" {
			member.Alarm = switching.Unfenceable
		}
		if i != g.Writable && g.OpenSwitch == "" {
			member.Differences = k.switches.Survey.Differences(state, g, view.Primary, address)
		}
		view.Datasources = append(view.Datasources, member)
	}
	view.LagMS, view.Held = k.worstLag(g), k.heldWrites(state, g)
	k.viewHeld(&view, state, g)
	return view
}

// viewFleet returns the current host groups and agents.
func (k *Keeper) viewFleet() (groups []api.Group, agents []api.Agent) {
	state := k.cfg.Store.State()
	for _, g := range state.Groups() {
		groups = append(groups, k.viewGroup(state, g))
	}
	return groups, k.viewAgents(state)
}

// lagOf returns a replica's lag in milliseconds, or nil.
func lagOf(beat api.AgentHeartbeatRequest) *int64 {
	if beat.Source == "" || beat.LagMS < 0 {
		return nil
	}
	return new(beat.LagMS)
}

// worstLag returns the highest current lag in a group, or nil. It ignores deliberately delayed replicas.
func (k *Keeper) worstLag(g *fsm.HostGroup) (worst *int64) {
	for _, address := range g.Datasources {
		beat, fresh := k.env.Agents.Beat(address)
		if lag := lagOf(beat); fresh && lag != nil && beat.DelayS == 0 && (worst == nil || *lag > *worst) {
			worst = lag
		}
	}
	return worst
}

// heldWrites counts the writes for a group that wait in the proxies.
func (k *Keeper) heldWrites(state *fsm.State, g *fsm.HostGroup) (held int) {
	for _, p := range state.Proxies(g.Cluster) {
		if beat := k.presence.Proxy(p); !beat.Silent {
			held += beat.Held[g.Name]
		}
	}
	return held
}

// viewSwitch converts a switch record for display.
func (k *Keeper) viewSwitch(state *fsm.State, s *fsm.Switch) api.Switch {
	view := api.Switch{
		ID: s.ID, HostGroup: s.Group, Cluster: s.Cluster, Kind: s.Kind, FromIndex: s.From, ToIndex: s.To, From: s.FromAddress, To: s.ToAddress,
		Reason: s.Reason, RequestedBy: s.RequestedBy, State: s.State, Generation: s.Generation, VoteRule: s.VoteRule,
		Open: s.IsOpen(), Code: api.Code(s.Code), Error: s.Error,
	}
	var stopped, recovered int64
	for i, step := range s.Steps {
		v := api.SwitchStep{State: step.State, Time: display.Time(step.Time), Term: step.Term, Note: step.Note}
		if i+1 < len(s.Steps) {
			v.TookMS = milliseconds(s.Steps[i+1].Time - step.Time)
		}
		view.Steps = append(view.Steps, v)
		switch step.State {
		case fsm.StateStopping:
			stopped = step.Time
		case fsm.StateRepointing, fsm.StateRolledBack: // the proxies write again
			recovered = step.Time
		}
	}
	if stopped != 0 && recovered != 0 {
		view.BlackoutMS = milliseconds(recovered - stopped)
	}
	view.TotalMS = milliseconds(s.Steps[len(s.Steps)-1].Time - s.Steps[0].Time)
	for _, c := range s.Checks {
		view.Checks = append(view.Checks, api.Check(c))
	}
	if s.Position != (fsm.Position{}) {
		view.Position = &api.Binlog{File: s.Position.File, Position: s.Position.Pos, GTIDBinlogPos: s.Position.GTIDPos, GTIDBinlogState: s.Position.GTIDState}
	}
	view.Policy, view.Fenced, view.MayBeLost, view.Supersedes = s.Policy, s.Fenced, s.MayBeLost, s.Supersedes
	for _, p := range s.Stopped {
		view.Proxies = append(view.Proxies, api.SwitchProxy(p))
	}
	for _, r := range s.Replicas {
		view.Replicas = append(view.Replicas, api.SwitchReplica(r))
	}
	for _, v := range state.Votes(s.ID) {
		vote := api.SwitchVote{Proxy: v.Proxy, NoAnswer: v.NoAnswer, ProxyVote: api.ProxyVote{
			Vote: v.Vote, HostGroup: s.Group, FromIndex: v.FromIndex, ToIndex: v.ToIndex, Failures: v.Failures, Error: v.Error, TargetReachable: v.TargetReachable,
		}}
		if v.LastSuccess != 0 {
			at := display.Time(v.LastSuccess)
			vote.LastSuccess = &at
		}
		view.Votes = append(view.Votes, vote)
	}
	if view.Open {
		view.Progress = k.switches.Progress(s.ID)
	}
	k.viewNight(&view, state, s)
	return view
}

func milliseconds(nanos int64) float64 { return float64(nanos/1000) / 1000 }

// problems lists the problems that `zeroctl status` prints.
func (k *Keeper) problems(state *fsm.State, members []api.Member) []string {
	list := []string{}
	add := func(format string, args ...any) { list = append(list, fmt.Sprintf(format, args...)) }
	k.heldProblems(state, add)
	voters := 0
	for _, m := range members {
		if m.Voter {
			voters++
		}
	}
	if voters < 3 && !k.cfg.Dev {
		add("%d voting keepers: the loss of one stops all changes; run three or five", voters)
	}
	for _, p := range k.viewProxies(state) {
		row := state.Proxy(p.Cluster, p.ID)
		switch {
		case row != nil && k.term.current() != 0 && k.roster.Missing(row):
			add("proxy %s is missing since %s: start it, or take it off the list with `zeroctl proxy unregister %s --reason TEXT`", p.ID, display.Time(row.Since).Format(time.RFC3339), p.ID)
		case p.Status == api.StatusReady && p.ConfError != "":
			add("proxy %s is not up, it cannot use the configuration: %s", p.ID, p.ConfError)
		case p.Status != api.StatusUp:
			add("proxy %s is %s", p.ID, p.Status)
		case p.ConfError != "":
			add("proxy %s refused a configuration: %s", p.ID, p.ConfError)
		case !p.Connected && k.term.current() != 0: // only the leader knows
			add("proxy %s is not connected to the leader", p.ID)
		}
		if live := state.LiveConfig(p.Cluster); live != nil && p.Status == api.StatusUp && p.ConfError == "" && p.ConfVersion != live.ConfigID {
			add("proxy %s runs configuration %q, %s is live", p.ID, p.ConfVersion, live.ConfigID)
		}
	}
	k.frozenProblems(state, add)
	for _, g := range state.Groups() {
		view := k.viewGroup(state, g)
		k.recordProblems(state, g, add)
		k.obstacleProblems(state, g, add)
		k.fitProblems(state, g, add)
		if g.OpenSwitch != "" {
			progress := k.switches.Progress(g.OpenSwitch)
			if progress != "" {
				progress = ": " + progress
			}
			add("switch %s of host group %s is open%s", g.OpenSwitch, g.Name, progress)
		}
		for _, m := range view.Datasources {
			switch {
			case m.Agent == "none" && m.Index == g.Writable:
				add("datasource %s is the writable one of host group %s: %s", m.Address, g.Name, switching.Unfenceable)
			case m.Agent != fsm.StatusUp:
				add("datasource %s of host group %s: agent %s", m.Address, g.Name, m.Agent)
			case k.presence.Agent(m.Address).FellSilent():
				add("datasource %s of host group %s: its agent is silent for %s; what is shown is what it said last", m.Address, g.Name, k.presence.Agent(m.Address).Age.Round(time.Second))
			case view.Failsafe && m.Listen == "" && len(view.Datasources) > 1:
				add("datasource %s of host group %s: failsafe is on, and its agent does not listen: without --listen the primary cannot stay writable when no keeper is reachable", m.Address, g.Name)
			case m.Alarm == "" && k.serverMute(m.Address) && g.OpenSwitch == "":
				add("datasource %s of host group %s: its agent is up, and its server does not answer it: look at the agent's log", m.Address, g.Name)
			case m.Alarm != "":
				add("datasource %s of host group %s: %s", m.Address, g.Name, m.Alarm)
			case m.Index == g.Writable && m.ReadOnly && g.OpenSwitch == "":
				add("datasource %s is the writable one of host group %s, but read-only", m.Address, g.Name)
			case m.Index != g.Writable && !m.ReadOnly && m.Role != "" && g.OpenSwitch == "":
				add("datasource %s of host group %s is not the writable one, but not read-only", m.Address, g.Name)
			}
		}
	}
	return list
}

// serverMute reports whether an agent says that its server does not answer it.
func (k *Keeper) serverMute(address string) bool {
	beat := k.presence.Agent(address)
	return beat.Heard && beat.Role == "" && beat.MySQL.Status != 1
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
	view := &api.GroupDetail{Settings: viewSettings(g.Settings), Refused: k.switches.LastRefusal(g.Name), Proxies: []api.Proxy{}, Agents: []api.Agent{}, Obstacles: k.switches.Survey.Obstacles(state, g), Vetoes: k.hooks.Vetoes()}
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
