package switching

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/zerokeeper/zero/cluster/keeper/internal/fleet"
	"github.com/zerokeeper/zero/cluster/keeper/internal/position"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
)

// Obstacles lists why an automatic failover would be refused now, apart from maintenance, brake and settings. It predicts
// preflight and votes from heartbeats, so only the leader has a result.
func (v Survey) Obstacles(state *fsm.State, g *fsm.HostGroup) []string {
	if v.Env.Leads() != nil || g.IsFrozen() || g.OpenSwitch != "" {
		return nil
	}
	primary := g.Primary()
	if state.Agent(primary) == nil {
		return []string{primary + ": " + Unfenceable}
	}
	list := v.unasked(g)
	to, err := v.provisional(g, false)
	if err != nil {
		_, why := api.CodeOf(err)
		return append(list, why)
	}
	s := &fsm.Switch{
		Kind: fsm.KindFailover, Group: g.Name, Cluster: g.Cluster, From: g.Writable, To: to, FromAddress: primary, ToAddress: g.Datasources[to],
		Members: g.Datasources, Settings: g.Settings, Policy: cmp.Or(g.Settings.Policy, fsm.PolicyLossless),
	}
	s.ToServer = fleet.Datasource(state, s.ToAddress).ServerID
	checks := []fsm.Check{identityCheck("candidate identity", candidate(s), state), checkDistinct(state, s), checkDegraded(state, s)}
	for _, c := range checkRows(state, s) {
		c.Detail = c.Input // the finding no-fit-replica has the remedy
		checks = append(checks, c)
	}
	if g.IsMySQL() {
		checks = append(append(checks, v.checkLength(g)), v.foreseeShutdown(g, s.Policy)...)
	}
	for _, c := range checks {
		if !c.OK {
			list = append(list, c.Rule+": "+detailOf(c))
		}
	}
	if beat := v.Presence.Agent(s.ToAddress); beat.Heard && g.Settings.NeedLoadCheck && beat.SystemInfo.LoadAvg.Avg1Min*1000 > float64(g.Settings.SafeLoad) {
		list = append(list, fmt.Sprintf("the load of %s is %.2f, safe_load is %.2f",
			s.ToAddress, beat.SystemInfo.LoadAvg.Avg1Min, float64(g.Settings.SafeLoad)/1000))
	}
	for _, address := range v.recorded(s) {
		if beat := v.Presence.Agent(address); beat.Forgot && s.Policy != fsm.PolicyAvailable { // R27
			list = append(list, contender{address: address, hostCrashed: beat.HostCrashed}.forgetful())
		}
	}
	for _, mark := range v.Replicas.Marks(g) {
		if position.Check(mark.Position) != nil && s.Policy != fsm.PolicyAvailable { // R27
			list = append(list, "what "+mark.Address+" had received cannot be read: a planned switch clears that")
		}
	}
	if s.Policy != fsm.PolicyAvailable {
		contenders := v.contenders(g, false)
		list = slices.Concat(list, deadEnds(contenders), filteredObstacles(contenders))
	}
	if why := v.whyTooFewVotes(state, s); why != "" {
		list = append(list, why)
	}
	return list
}

// unasked reports the recorded replicas whose positions a failover could not get (R19).
func (v Survey) unasked(g *fsm.HostGroup) []string {
	recorded := slices.DeleteFunc(g.ReplicaSet(), func(a string) bool { return a == g.Primary() })
	var silent []string
	for _, address := range recorded {
		if !v.Connections.HasAgent(address) || v.Presence.Agent(address).FellSilent() {
			silent = append(silent, address)
		}
	}
	switch {
	case len(recorded) == 0:
		return []string{"there is no semi-sync replica: nobody but the primary is known to have what it acknowledged"}
	case len(silent) == 0, g.Settings.Policy == fsm.PolicyAvailable && len(silent) < len(recorded):
		return nil
	}
	who := strings.Join(silent, ", ")
	return []string{fmt.Sprintf("the agent of the semi-sync replica %s is silent, and writes that only this replica received would be lost: bring it back, or `zeroctl group drop-replica %s %s --reason lost` if it is permanently lost", who, g.Name, silent[0])}
}

// whyTooFewVotes says why the proxies could not vote for a failover; empty when they could.
func (v Survey) whyTooFewVotes(state *fsm.State, s *fsm.Switch) string {
	if !s.Settings.NeedVote {
		return ""
	}
	t := tally{ratio: s.Settings.VoteRatio}
	var cannot []string
	for _, p := range v.Voters.Named(state, s.Cluster) {
		t.listed++
		beat := v.Presence.Proxy(p)
		connected := v.Connections.HasProxy(p)
		refused := beat.Probes[s.Group].NoLogin[s.ToAddress]
		switch {
		case v.Voters.Lapsed(p):
			t.lapsed = append(t.lapsed, p.ID)
		case !connected:
			cannot = append(cannot, p.ID+" is not connected")
		case refused != "":
			cannot = append(cannot, fmt.Sprintf("%s cannot log in to %s (%s)", p.ID, s.ToAddress, refused))
		default:
			t.yes++
		}
	}
	if t.passed("once the primary is gone") {
		return ""
	}
	if t.listed == 0 {
		return "no proxy is registered, and a failover needs votes (need_vote)"
	}
	if t.listed == len(t.lapsed) {
		return "no proxy holds a lease, and a failover needs votes (need_vote)"
	}
	return strings.TrimSuffix(fmt.Sprintf("%d of %d proxies could vote for it: %s", t.yes, t.listed-len(t.lapsed), strings.Join(cannot, "; ")), ": ")
}

// Unfenceable is the alarm for a primary that never had an agent.
const Unfenceable = "no agent was ever seen beside it: nothing can fence it, so it is never failed over; start a zeroagent"
