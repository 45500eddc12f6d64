package keeper

import (
	"context"
	"fmt"
	"slices"
	"sync"

	"github.com/zerokeeper/zero/cluster/keeper/internal/display"
	"github.com/zerokeeper/zero/fsm"
)

const (
	ruleReached  = "proxies reach the candidate"
	ruleFollowed = "the others can follow the candidate"
)

// unreachedBy maps each proxy that cannot reach a datasource to the reason.
func (k *Keeper) unreachedBy(state *fsm.State, g *fsm.HostGroup, address string) map[string]string {
	found := map[string]string{}
	for _, p := range k.roster.Active(state, g.Cluster) {
		beat := k.presence.Proxy(p)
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

// unfollowedBy maps each server that could not replicate from a datasource to the reason.
func (k *Keeper) unfollowedBy(g *fsm.HostGroup, address string) map[string]string {
	found := map[string]string{}
	for _, other := range g.Datasources {
		if beat := k.presence.Agent(other); beat.Fresh() && beat.MySQL.Status == 1 && beat.NoFollow[address] != "" {
			found[other] = beat.NoFollow[address]
		}
	}
	return found
}

// reachProblems reports the proxies and replicas that cannot reach a running server, or lack a password for it.
func (k *Keeper) reachProblems(state *fsm.State, g *fsm.HostGroup, add func(format string, args ...any)) {
	k.passwordProblems(state, g, add)
	for _, address := range g.Datasources {
		if beat := k.presence.Agent(address); !beat.Fresh() || beat.MySQL.Status != 1 {
			continue // already reported as a server or agent problem
		}
		if who, why := display.Names(k.unreachedBy(state, g, address)); who != "" {
			add("datasource %s of host group %s: the probes of proxies cannot log in from %s: %s", address, g.Name, who, why)
			if address == g.Datasources[g.Writable] && k.cutOff(state, g) {
				add("host group %s: no proxy gets through to its primary, which lives, so nobody can write: fix the network, or `zeroctl switch start --group %s --failover --reason TEXT`", g.Name, g.Name)
			}
		}
		if who, why := display.Names(k.unfollowedBy(g, address)); who != "" {
			add("datasource %s of host group %s: replication from it could not be set up on %s: %s", address, g.Name, who, why)
		}
	}
}

// cutOff reports whether every proxy's probes of the primary fail. A refused login counts as an answer.
func (k *Keeper) cutOff(state *fsm.State, g *fsm.HostGroup) bool {
	proxies := k.roster.Active(state, g.Cluster)
	return len(proxies) > 0 && !slices.ContainsFunc(proxies, func(p *fsm.Proxy) bool {
		beat := k.presence.Proxy(p)
		return beat.Probes[g.Name].Failures < max(int(g.Settings.Probes), 1)
	})
}

// checkReached fails if a proxy reaches the primary but not the candidate. If both refuse the probes, only the probe
// account is wrong; clients use other accounts. checkReached asks each suspect proxy again.
func (d *driver) checkReached(ctx context.Context, s *fsm.Switch) fsm.Check {
	state := d.cfg.Store.State()
	check := fsm.Check{Rule: ruleReached, OK: true, Input: "all do"}
	g := state.Group(s.Group)
	if g == nil {
		return check
	}
	suspects := d.survey.unreachedBy(state, g, s.ToAddress)
	for id := range d.survey.unreachedBy(state, g, s.FromAddress) {
		delete(suspects, id)
	}
	var (
		all   sync.WaitGroup
		mu    sync.Mutex
		found = map[string]string{}
	)
	for _, p := range d.roster.Active(state, s.Cluster) {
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
	g := d.cfg.Store.State().Group(s.Group)
	if g == nil {
		return check
	}
	found := d.survey.unfollowedBy(g, s.ToAddress)
	if who, why := display.Names(found); who != "" {
		check.OK, check.Input, check.Detail = len(found) < len(g.Datasources)-1, "not "+who, why
	}
	return check
}
