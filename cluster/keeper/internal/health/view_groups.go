package health

import (
	"cmp"
	"slices"
	"time"

	"github.com/zerokeeper/zero/cluster/keeper/internal/display"
	"github.com/zerokeeper/zero/cluster/keeper/internal/fleet"
	"github.com/zerokeeper/zero/cluster/keeper/internal/switching"
	"github.com/zerokeeper/zero/cluster/keeper/internal/verify"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
)

func (r *Reporter) viewGroup(state *fsm.State, g *fsm.HostGroup) api.Group {
	view := api.Group{
		Name: g.Name, Cluster: g.Cluster, Writable: g.Writable, Primary: g.Primary(), Datasources: []api.GroupMember{},
		Stamp: fleet.StampOf(state, g), Committed: g.Committed, OpenSwitch: g.OpenSwitch, LastSwitch: g.LastSwitch,
		Failsafe: g.Settings.Failsafe, Flavor: g.Flavor, Verify: verify.Summary(state, g), Suspended: fsm.Suspended(state),
		Policy: cmp.Or(g.Settings.Policy, fsm.PolicyLossless), WriteAlone: g.MayWriteAlone(), ServiceAddress: g.Settings.ServiceAddress,
	}
	if d := g.Degraded; d.On() {
		view.Degraded = &api.Degraded{SinceMS: d.Since / int64(time.Millisecond), Why: d.Why, By: d.By, Restoring: d.Restoring, Alone: d.Alone}
	}
	view.HungAfterMS = time.Duration(g.Settings.HungAfter).Milliseconds()
	view.Frozen, view.Thawed = g.Frozen, g.Thawed
	var says []string
	if g.IsFrozen() && r.leading() {
		view.Waits, says = r.Freezer.Progress(state, g)
	}
	for i, address := range g.Datasources {
		member := api.GroupMember{Index: i, Address: address, Agent: "none", Replica: g.Replica(address)}
		if member.Apart = state.Apart(g, address); member.Apart == fsm.ApartHandsOff {
			member.HandsOff = viewHold(g.Taken(address).Hold, r.Env.Now())
		}
		if says != nil {
			member.Says = says[i]
		}
		if a := state.Agent(address); a != nil {
			beat := r.Presence.Agent(address)
			member.ServerID, member.Agent, member.Listen = a.ServerID, a.Status, a.Listen
			if beat.Heard {
				member.Role, member.ReadOnly, member.Alarm = beat.Role, beat.ReadOnly, beat.Alarm
			}
			if beat.Fresh() {
				member.LagMS, member.DelayS = lagOf(beat), beat.DelayS
				member.BackupPolicy = beat.Archive.Policy
			}
		}
		if i == g.Writable && member.Agent == "none" && adoptionMark(state, g) == nil {
			member.Alarm = switching.Unfenceable
		}
		if member.Agent == fsm.StatusUp && member.Role == "none" && r.awaitsClone(g, address) && adoptionMark(state, g) != nil {
			member.Alarm = "it gets its data with `zeroctl setup --arm`"
		}
		if i != g.Writable && g.OpenSwitch == "" {
			member.Differences = r.Survey.Differences(state, g, address)
		}
		view.Datasources = append(view.Datasources, member)
	}
	view.LagMS, view.Held = r.worstLag(g), r.heldWrites(state, g)
	view.ArchiveAgeMS, view.Site = r.archiveAge(g), r.Site(state, g)
	r.viewHeld(&view, state, g)
	return view
}

// Fleet returns the current host groups and agents.
func (r *Reporter) Fleet() (groups []api.Group, agents []api.Agent) {
	state := r.Env.Store.State()
	for _, g := range state.Groups() {
		groups = append(groups, r.viewGroup(state, g))
	}
	return groups, r.viewAgents(state)
}

// worstLag returns the highest current lag in a group, or nil. It ignores deliberately delayed replicas.
func (r *Reporter) worstLag(g *fsm.HostGroup) (worst *int64) {
	for _, address := range g.Datasources {
		beat := r.Presence.Agent(address)
		if lag := lagOf(beat); beat.Fresh() && lag != nil && beat.DelayS == 0 && (worst == nil || *lag > *worst) {
			worst = lag
		}
	}
	return worst
}

// heldWrites counts the writes for a group that wait in the proxies.
func (r *Reporter) heldWrites(state *fsm.State, g *fsm.HostGroup) (held int) {
	for _, p := range state.Proxies(g.Cluster) {
		if beat := r.Presence.Proxy(p); !beat.Silent {
			held += beat.Held[g.Name]
		}
	}
	return held
}

// viewHeld adds the holds on a group's automatic switches.
func (r *Reporter) viewHeld(view *api.Group, state *fsm.State, g *fsm.HostGroup) {
	now := r.Env.Now()
	view.Maintenance, view.Brake = viewHold(g.Maintenance, now), viewHold(state.Brake(), now)
	view.ZonesRelaxed = viewHold(g.ZonesRelaxed, now)
	view.AckPending, view.CooldownLeftMS = viewPending(g, now), g.CooldownLeft(now.UnixNano()).Milliseconds()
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

// viewDetail returns everything about one group.
func (r *Reporter) viewDetail(state *fsm.State, g *fsm.HostGroup) *api.GroupDetail {
	view := &api.GroupDetail{Settings: viewSettings(g.Settings), Refused: r.Switches.LastRefusal(g.Name), Proxies: []api.Proxy{}, Agents: []api.Agent{}, Obstacles: r.Survey.Obstacles(state, g), Vetoes: r.Vetoes}
	view.Reads = r.viewReads(state, g)
	view.Verification = r.Verification(state, g)
	for id, into := range map[string]**api.Switch{g.OpenSwitch: &view.Open, g.LastSwitch: &view.Last} {
		if s := state.Switch(id); s != nil {
			one := r.viewSwitch(state, s)
			*into = &one
		}
	}
	proxies, _ := splitLocal(r.viewProxies(state))
	for _, p := range proxies {
		if p.Cluster == g.Cluster {
			view.Proxies = append(view.Proxies, p)
		}
	}
	for _, a := range r.viewAgents(state) {
		if slices.Contains(g.Datasources, a.Address) {
			view.Agents = append(view.Agents, a)
		}
	}
	return view
}

func viewSettings(s fsm.Settings) api.GroupSettings {
	ms := func(nanos int64) int64 { return time.Duration(nanos).Milliseconds() }
	policy := cmp.Or(s.Policy, fsm.PolicyLossless)
	return api.GroupSettings{
		EnableSwitch: s.EnableSwitch, AutoFailover: s.AutoFailover, Policy: policy, NeedVote: s.NeedVote, VoteRatio: s.VoteRatio, Probes: s.Probes,
		NeedLoadCheck: s.NeedLoadCheck, SafeLoad: float64(s.SafeLoad) / 1000, NeedBinlogCheck: s.NeedBinlogCheck, SafeBinlogDelay: s.SafeBinlogDelay,
		BinlogWaitMS: ms(s.BinlogWait), FrequencyMS: ms(s.Cooldown), DrainTimeoutMS: ms(s.DrainTimeout), FenceTimeoutMS: ms(s.FenceTimeout),
		AutoAckAfterMS: ms(s.AckAfter), FailoversPerHour: s.FailoversPerHour, SafeLagMS: ms(s.SafeLag), Prefer: s.Prefer, Never: s.Never, AutoClone: s.AutoClone,
		Observers: s.Observers, CrossZoneAck: s.CrossZoneAck, CloneAlone: s.CloneAlone, WriteAlone: s.WriteAlone,
	}
}
