package keeper

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/zerokeeper/zero/cluster/keeper/internal/display"
	"github.com/zerokeeper/zero/cluster/keeper/internal/replicas"
	"github.com/zerokeeper/zero/fsm"
)

// frozenProblems reports frozen groups and implausible stamps.
func (k *Keeper) frozenProblems(state *fsm.State, add func(format string, args ...any)) {
	for _, g := range state.Groups() {
		if g.IsFrozen() {
			text := fmt.Sprintf("host group %s is FROZEN, nobody may write to it: %s", g.Name, g.Frozen)
			if k.term.current() != 0 { // only the leader knows
				if waits, _ := k.freezer.Progress(state, g); len(waits) > 0 {
					text += "; it waits for " + strings.Join(waits, "; ")
				}
			}
			add("%s", text)
		}
		for _, address := range g.Datasources {
			beat := k.presence.Agent(address)
			if s := beat.Stamp; beat.Heard && beat.HostGroup == g.Name {
				if ahead, sensible := g.Ahead(state.Epoch(), s.Epoch, s.Generation, s.Step); ahead && !sensible {
					add("the agent of %s says that it has seen the stamp %s of host group %s, which no restore explains; it obeys nothing lower: give it an empty data directory", address, s, g.Name)
				}
			}
		}
	}
}

// recordProblems reports problems with a group's record.
func (k *Keeper) recordProblems(state *fsm.State, g *fsm.HostGroup, add func(format string, args ...any)) {
	if g.Degraded.On() {
		add("host group %s is %s; what is written now may be lost with %s", g.Name, replicas.Degradation(g), g.Datasources[g.Writable])
	}
	k.strangerProblems(state, g, add)
	k.restartProblems(g, add)
	if stuck := k.replicas.Stuck(state, g); stuck != "" {
		add("host group %s: %s (policy %s)", g.Name, stuck, cmp.Or(g.Settings.Policy, fsm.PolicyLossless))
	}
	gone := slices.DeleteFunc(g.ReplicaSet(), func(a string) bool { return slices.Contains(g.Datasources, a) })
	for _, address := range slices.Concat(g.Datasources, gone) {
		switch state := g.Replica(address); {
		case address == g.Datasources[g.Writable] || state == fsm.ReplicaMember || g.OpenSwitch != "":
		case !slices.Contains(g.Datasources, address):
			add("%s is not in host group %s any more, and has not confirmed that it acknowledges nothing", address, g.Name)
		case k.presence.Agent(address).Fresh() || k.term.current() == 0: // a silent agent is already reported
			add("datasource %s of host group %s cannot take over: %s", address, g.Name, replicas.NotMember(state))
		}
	}
}

// strangerProblems reports a group's stranger.
func (k *Keeper) strangerProblems(state *fsm.State, g *fsm.HostGroup, add func(format string, args ...any)) {
	switch mark := k.replicas.Stranger(state, g); {
	case mark.Until != "":
		add("host group %s: %s acknowledged writes outside the record: a lossless failover needs a recorded replica with %s", g.Name, mark.Hosts, mark.Until)
	case mark.Marked():
		add("host group %s: %s acknowledges writes since %s and is not a recorded replica, so no failover is lossless: run `STOP SLAVE IO_THREAD; SET GLOBAL rpl_semi_sync_slave_enabled=0; START SLAVE IO_THREAD` there and correct its my.cnf, or add it to the group with an agent",
			g.Name, mark.Hosts, display.Time(mark.Since).Format(time.RFC3339))
	}
}

// restartProblems reports a primary that is held back.
func (k *Keeper) restartProblems(g *fsm.HostGroup, add func(format string, args ...any)) {
	hold, held := k.replicas.Hold(g)
	primary, reopen := g.Datasources[g.Writable], fmt.Sprintf("`zeroctl group reopen %s --reason TEXT`", g.Name)
	switch {
	case !held:
	case hold.Rewound:
		add("host group %s: %s was restarted without the data of its last transactions, and stays read-only: run `zeroctl switch start --group %s --failover --reason TEXT`", g.Name, primary, g.Name)
	case hold.Lacks != "":
		add("host group %s: %s was restarted without %s, which replicas have received, and stays read-only: keep them with `zeroctl switch start --group %s --failover --reason TEXT`, or give them up with %s",
			g.Name, primary, hold.Lacks, g.Name, reopen)
	case hold.Lasting && g.Stranger.Marked():
		add("host group %s: %s was restarted, and stays read-only: %s; put the primary's newest data back, or save what only that server has and open the primary with %s", g.Name, primary, hold.Doubt, reopen)
	case hold.Lasting:
		add("host group %s: %s was restarted, and stays read-only: %s; bring that server and its agent back, or open the primary with %s", g.Name, primary, hold.Doubt, reopen)
	default:
		add("host group %s: %s was restarted, and stays read-only: %s", g.Name, primary, hold.Doubt)
	}
}

// fitProblems reports the replicas whose differences would block a planned switch.
func (k *Keeper) fitProblems(state *fsm.State, g *fsm.HostGroup, add func(format string, args ...any)) {
	if k.term.current() == 0 || g.OpenSwitch != "" {
		return
	}
	primary := g.Datasources[g.Writable]
	for _, address := range g.Datasources {
		if address == primary || k.presence.Agent(address).FellSilent() {
			continue
		}
		if misfit := k.switches.Survey.Misfit(state, primary, address); misfit != "" {
			add("datasource %s of host group %s is not fit for clients, so no planned switch goes to it: it differs from the primary in %s", address, g.Name, misfit)
		}
	}
}

// reachProblems reports the proxies and replicas that cannot reach a running server, or lack a password for it.
func (k *Keeper) reachProblems(state *fsm.State, g *fsm.HostGroup, add func(format string, args ...any)) {
	k.passwordProblems(state, g, add)
	for _, address := range g.Datasources {
		if beat := k.presence.Agent(address); !beat.Fresh() || beat.MySQL.Status != 1 {
			continue // already reported as a server or agent problem
		}
		if who, why := display.Names(k.switches.Survey.UnreachedBy(state, g, address)); who != "" {
			add("datasource %s of host group %s: the probes of proxies cannot log in from %s: %s", address, g.Name, who, why)
			if address == g.Datasources[g.Writable] && k.switches.Survey.CutOff(state, g) {
				add("host group %s: no proxy gets through to its primary, which lives, so nobody can write: fix the network, or `zeroctl switch start --group %s --failover --reason TEXT`", g.Name, g.Name)
			}
		}
		if who, why := display.Names(k.switches.Survey.UnfollowedBy(g, address)); who != "" {
			add("datasource %s of host group %s: replication from it could not be set up on %s: %s", address, g.Name, who, why)
		}
	}
}

// obstacleProblems reports what would prevent a failover, and refused failovers.
func (k *Keeper) obstacleProblems(state *fsm.State, g *fsm.HostGroup, add func(format string, args ...any)) {
	if k.term.current() == 0 {
		return
	}
	k.reachProblems(state, g, add)
	if !g.Settings.AutoFailover || !g.Settings.EnableSwitch {
		return
	}
	if list := k.switches.Survey.Obstacles(state, g); len(list) > 0 {
		add("host group %s would not fail over automatically: %s", g.Name, strings.Join(list, "; "))
	}
	if last := k.switches.LastRefusal(g.Name); last != nil && last.Failovers > 0 {
		add("host group %s: its primary is gone, and %s refused, the last one %s ago: %s", g.Name, display.Count(last.Failovers, "failover was", "failovers were"),
			k.cfg.Now().Sub(last.Time).Round(time.Second), last.Error)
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
