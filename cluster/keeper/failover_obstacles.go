package keeper

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/zerokeeper/zero/cluster/keeper/internal/display"
	"github.com/zerokeeper/zero/cluster/keeper/internal/fleet"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
)

// obstacles lists why an automatic failover would be refused now, apart from maintenance, brake and settings. It predicts
// preflight and votes from heartbeats, so only the leader has a result.
func (k *Keeper) obstacles(state *fsm.State, g *fsm.HostGroup) []string {
	if k.term.Load() == 0 || g.IsFrozen() || g.OpenSwitch != "" {
		return nil
	}
	primary := g.Datasources[g.Writable]
	if state.Agent(primary) == nil {
		return []string{primary + ": " + unfenceable}
	}
	list := k.unasked(g)
	to, err := k.provisional(g, false)
	if err != nil {
		_, why := api.CodeOf(err)
		return append(list, why)
	}
	s := &fsm.Switch{
		Kind: fsm.KindFailover, Group: g.Name, Cluster: g.Cluster, From: g.Writable, To: to, FromAddress: primary, ToAddress: g.Datasources[to],
		Members: g.Datasources, Settings: g.Settings, Policy: cmp.Or(g.Settings.Policy, fsm.PolicyLossless),
	}
	s.ToServer = fleet.Datasource(state, s.ToAddress).ServerID
	d := k.newDriver(0, "")
	for _, c := range []fsm.Check{identityCheck("candidate identity", d.candidate(s), state), checkDistinct(state, s), d.checkDegraded(s)} {
		if !c.OK {
			list = append(list, c.Rule+": "+detailOf(c))
		}
	}
	if beat := k.presence.Agent(s.ToAddress); beat.Heard && g.Settings.NeedLoadCheck && beat.SystemInfo.LoadAvg.Avg1Min*1000 > float64(g.Settings.SafeLoad) {
		list = append(list, fmt.Sprintf("the load of %s is %.2f, safe_load is %.2f", s.ToAddress, beat.SystemInfo.LoadAvg.Avg1Min, float64(g.Settings.SafeLoad)/1000))
	}
	for _, address := range d.record.recorded(s) {
		if beat := k.presence.Agent(address); beat.Forgot && s.Policy != fsm.PolicyAvailable { // R27
			list = append(list, contender{address: address}.forgetful())
		}
	}
	if why := k.unvoted(state, s); why != "" {
		list = append(list, why)
	}
	return list
}

// unasked reports the recorded replicas whose positions a failover could not get (R19).
func (k *Keeper) unasked(g *fsm.HostGroup) []string {
	recorded := slices.DeleteFunc(g.ReplicaSet(), func(a string) bool { return a == g.Datasources[g.Writable] })
	var silent []string
	for _, address := range recorded {
		if !k.conns.HasAgent(address) || k.presence.Agent(address).FellSilent() {
			silent = append(silent, address)
		}
	}
	switch {
	case len(recorded) == 0:
		return []string{"no replica is recorded: nobody but the primary is known to have what it acknowledged"}
	case len(silent) == 0, g.Settings.Policy == fsm.PolicyAvailable && len(silent) < len(recorded):
		return nil
	}
	who := strings.Join(silent, ", ")
	return []string{fmt.Sprintf("the agent of the recorded replica %s is silent, and writes that only this replica received would be lost: bring it back, or `zeroctl group drop-replica %s %s` if it is permanently lost", who, g.Name, silent[0])}
}

// unvoted says why the proxies could not vote for a failover; empty when they could.
func (k *Keeper) unvoted(state *fsm.State, s *fsm.Switch) string {
	if !s.Settings.NeedVote {
		return ""
	}
	t := tally{ratio: s.Settings.VoteRatio}
	var cannot []string
	for _, p := range k.roster.Active(state, s.Cluster) {
		t.listed++
		beat := k.presence.Proxy(p)
		connected := k.conns.HasProxy(p)
		refused := beat.Probes[s.Group].NoLogin[s.ToAddress]
		switch {
		case k.roster.Lapsed(p):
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
	return strings.TrimSuffix(fmt.Sprintf("%d of %d proxies could vote for it: %s", t.yes, t.listed-len(t.lapsed), strings.Join(cannot, "; ")), ": ")
}

// obstacleProblems reports what would prevent a failover, and refused failovers.
func (k *Keeper) obstacleProblems(state *fsm.State, g *fsm.HostGroup, add func(format string, args ...any)) {
	if k.term.Load() == 0 {
		return
	}
	k.reachProblems(state, g, add)
	if !g.Settings.AutoFailover || !g.Settings.EnableSwitch {
		return
	}
	if list := k.obstacles(state, g); len(list) > 0 {
		add("host group %s would not fail over automatically: %s", g.Name, strings.Join(list, "; "))
	}
	if last := k.refusals.of(g.Name); last != nil && last.Failovers > 0 {
		add("host group %s: its primary is gone, and %s refused, the last one %s ago: %s", g.Name, display.Count(last.Failovers, "failover was", "failovers were"),
			k.cfg.Now().Sub(last.Time).Round(time.Second), last.Error)
	}
}
