package switching

import (
	"context"
	"fmt"
	"slices"
	"sync"

	"github.com/zerokeeper/zero/cluster/keeper/internal/display"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
)

const (
	ruleReached  = "proxies reach the candidate"
	ruleFollowed = "the others can follow the candidate"
)

// UnreachedBy maps each proxy that cannot reach a datasource to the reason.
func (v Survey) UnreachedBy(state *fsm.State, g *fsm.HostGroup, address string) map[string]string {
	found := map[string]string{}
	for _, p := range v.Voters.Active(state, g.Cluster) {
		beat := v.Presence.Proxy(p)
		probe := beat.Probes[g.Name]
		switch text := probe.NoLogin[address]; {
		case beat.Silent:
		case text != "":
			found[p.ID] = text
		case probe.Address == address && probe.Failures > 0 && probe.Failures >= int(g.Settings.Probes):
			found[p.ID] = probe.Error
		}
	}
	return found
}

// UnfollowedBy maps each server that could not replicate from a datasource to the reason.
func (v Survey) UnfollowedBy(g *fsm.HostGroup, address string) map[string]string {
	found := map[string]string{}
	for _, other := range g.Datasources {
		if beat := v.Presence.Agent(other); beat.Answers() && beat.NoFollow[address] != "" {
			found[other] = beat.NoFollow[address]
		}
	}
	return found
}

// CutOff reports whether every proxy's probes of the primary fail. A refused login counts as an answer.
func (v Survey) CutOff(state *fsm.State, g *fsm.HostGroup) bool {
	proxies := v.Voters.Active(state, g.Cluster)
	return len(proxies) > 0 && !slices.ContainsFunc(proxies, func(p *fsm.Proxy) bool {
		beat := v.Presence.Proxy(p)
		return beat.Probes[g.Name].Failures < max(int(g.Settings.Probes), 1)
	})
}

// checkCandidateReached fails if a proxy reaches the primary but not the candidate. If both refuse the probes, only the probe
// account is wrong; clients use other accounts. checkCandidateReached asks each suspect proxy again.
func (d *driver) checkCandidateReached(ctx context.Context, s *fsm.Switch) fsm.Check {
	state := d.Env.Store.State()
	check := fsm.Check{Rule: ruleReached, OK: true, Input: "all do"}
	g := state.Group(s.Group)
	if g == nil {
		return check
	}
	suspects := d.survey.UnreachedBy(state, g, s.ToAddress)
	for id := range d.survey.UnreachedBy(state, g, s.FromAddress) {
		delete(suspects, id)
	}
	var (
		all   sync.WaitGroup
		mu    sync.Mutex
		found = map[string]string{}
	)
	for _, p := range d.Voters.Active(state, s.Cluster) {
		if suspects[p.ID] == "" {
			continue
		}
		all.Go(func() {
			v := d.vote(ctx, s, p)
			mu.Lock()
			defer mu.Unlock()
			if v.NoAnswer == "" && !v.TargetReachable {
				found[p.ID] = suspects[p.ID]
			}
		})
	}
	all.Wait()
	if who, why := display.Names(found); who != "" {
		check.OK, check.Input, check.Detail = false, fmt.Sprintf("%s: not from %s", s.ToAddress, who), why
	}
	return check
}

// checkFollowed fails if no server can replicate from the candidate, because its commits would get no acknowledgement.
func (d *driver) checkFollowed(s *fsm.Switch) fsm.Check {
	check := fsm.Check{Rule: ruleFollowed, OK: true, Input: "all can"}
	g := d.Env.Store.State().Group(s.Group)
	if g == nil {
		return check
	}
	found := d.survey.UnfollowedBy(g, s.ToAddress)
	if who, why := display.Names(found); who != "" {
		able := func(address string) bool { return found[address] == "" }
		check.OK, check.Input, check.Detail = slices.ContainsFunc(Acknowledgers(d.Env.Store.State(), g, s.ToAddress), able), "not "+who, why
	}
	return check
}

// unreachedNow says why the successor of a stopping primary could not serve yet, or returns "". In a rollout that server has
// just returned, perhaps under a new address, and the periodic logins behind the other checks may predate its stop. So
// every proxy logs in now, and so do the replicas that keep running, of which one must be able to acknowledge.
func (c *cleanStop) unreachedNow(ctx context.Context, s *fsm.Switch, staying []string) string {
	d := c.newDriver(0, s.ID)
	ctx, cancel := context.WithTimeout(ctx, d.Times.CallTimeout)
	defer cancel()
	state := d.Env.Store.State()
	g := state.Group(s.Group)
	if g == nil {
		return ""
	}
	cutOff, proxies := d.survey.UnreachedBy(state, g, s.FromAddress), d.Voters.Active(state, s.Cluster)
	followers := slices.DeleteFunc(Acknowledgers(state, g, s.ToAddress), func(address string) bool { return !slices.Contains(staying, address) })
	unserved, unfollowed := make([]string, len(proxies)), make([]string, len(followers))
	var all sync.WaitGroup
	for i, p := range proxies {
		all.Go(func() {
			if v := d.vote(ctx, s, p); v.NoAnswer == "" && !v.TargetReachable && cutOff[p.ID] == "" {
				unserved[i] = fmt.Sprintf("proxy %s does not reach it (%s)", p.ID, v.Error)
			}
		})
	}
	for i, address := range followers {
		all.Go(func() {
			var answer api.AgentState
			if err := d.Connections.OrderAgent(ctx, address, api.StateFetch, nil, api.StateFetchRequest{Reach: candidate(s)}, &answer); err != nil {
				answer.Unreached = display.Line(err)
			}
			if answer.Unreached != "" {
				unfollowed[i] = fmt.Sprintf("%s could not follow it (%s)", address, answer.Unreached)
			}
		})
	}
	all.Wait()
	if slices.Contains(unfollowed, "") {
		unfollowed = nil
	}
	return sentences(append(unserved, unfollowed...)...)
}
