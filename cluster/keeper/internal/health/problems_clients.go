package health

import (
	"maps"
	"slices"

	"github.com/zerokeeper/zero/cluster/keeper/internal/display"
	"github.com/zerokeeper/zero/fsm"
)

// reachProblems reports the proxies and replicas that cannot reach a running server.
func (r *Reporter) reachProblems(state *fsm.State, g *fsm.HostGroup, add addProblem) {
	for _, address := range g.Datasources {
		if beat := r.Presence.Agent(address); !beat.Fresh() || beat.MySQL.Status != 1 {
			continue // already reported as a server or agent problem
		}
		if who, why := display.Names(r.Survey.UnreachedBy(state, g, address)); who != "" {
			add("datasource %s of host group %s: the probes of proxies cannot log in from %s: %s", address, g.Name, who, why)
			if address == g.Datasources[g.Writable] && r.Survey.CutOff(state, g) {
				add("host group %s: no proxy gets through to its primary, which lives, so nobody can write: fix the network, or `zeroctl switch start --group %s --failover --reason TEXT`",
					g.Name, g.Name)
			}
		}
		if who, why := display.Names(r.Survey.UnfollowedBy(g, address)); who != "" {
			add("datasource %s of host group %s: replication from it could not be set up on %s: %s", address, g.Name, who, why)
		}
	}
}

// fitProblems reports the replicas whose differences would block a planned switch.
func (r *Reporter) fitProblems(state *fsm.State, g *fsm.HostGroup, add addProblem) {
	if g.OpenSwitch != "" {
		return
	}
	primary := g.Datasources[g.Writable]
	for _, address := range g.Datasources {
		if address == primary || r.Presence.Agent(address).FellSilent() {
			continue
		}
		if misfit := r.Survey.Misfit(state, primary, address); misfit != "" {
			add("datasource %s of host group %s is not fit for clients, so no planned switch goes to it: it differs from the primary in %s",
				address, g.Name, misfit)
		}
	}
}

// passwordProblems reports the secrets of a host group and of its users that proxies cannot read.
func (r *Reporter) passwordProblems(state *fsm.State, g *fsm.HostGroup, add addProblem) {
	locked := map[string]map[string]string{} // reasons by user and proxy
	unread := map[string]string{}
	more := 0
	for _, p := range r.Roster.Active(state, g.Cluster) {
		beat := r.Presence.Proxy(p)
		users := beat.Probes[g.Name].Users
		if users == nil || beat.Silent {
			continue
		}
		for user, why := range users.Locked {
			if locked[user] == nil {
				locked[user] = map[string]string{}
			}
			locked[user][p.ID] = why
		}
		more = max(more, users.MoreLocked)
		if users.Unread != "" {
			unread[p.ID] = users.Unread
		}
	}
	for _, user := range slices.Sorted(maps.Keys(locked)) {
		who, why := display.Names(locked[user])
		add("user %s of host group %s is locked out on %s: %s; make the password readable there, or remove the user", user, g.Name, who, why)
	}
	if more > 0 {
		add("host group %s has %d more users whose password is unreadable: the proxies' logs name them", g.Name, more)
	}
	if who, why := display.Names(unread); who != "" {
		add("host group %s: its password or CA is unreadable on %s, which would serve nobody after a restart: %s", g.Name, who, why)
	}
}
