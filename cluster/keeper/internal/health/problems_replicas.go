package health

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/zerokeeper/zero/cluster/keeper/internal/display"
	"github.com/zerokeeper/zero/cluster/keeper/internal/replicas"
	"github.com/zerokeeper/zero/fsm"
)

// recordProblems reports problems with a group's record.
func (r *Reporter) recordProblems(state *fsm.State, g *fsm.HostGroup, add addProblem) {
	if g.Degraded.On() {
		add("host group %s is %s; what is written now may be lost with %s", g.Name, replicas.Degradation(g), g.Datasources[g.Writable])
	}
	r.strangerProblems(state, g, add)
	r.restartProblems(g, add)
	if stuck := r.Replicas.Stuck(state, g); stuck != "" {
		add("host group %s: %s (policy %s)", g.Name, stuck, cmp.Or(g.Settings.Policy, fsm.PolicyLossless))
	}
	gone := slices.DeleteFunc(g.ReplicaSet(), func(a string) bool { return slices.Contains(g.Datasources, a) })
	for _, address := range slices.Concat(g.Datasources, gone) {
		switch state := g.Replica(address); {
		case address == g.Datasources[g.Writable] || state == fsm.ReplicaMember || g.OpenSwitch != "":
		case !slices.Contains(g.Datasources, address):
			add("%s is not in host group %s any more, and has not confirmed that it acknowledges nothing", address, g.Name)
		case r.Presence.Agent(address).Fresh() || !r.leading(): // a silent agent is already reported
			add("datasource %s of host group %s cannot take over: %s", address, g.Name, replicas.NotMember(state))
		}
	}
}

// strangerProblems reports a group's stranger.
func (r *Reporter) strangerProblems(state *fsm.State, g *fsm.HostGroup, add addProblem) {
	switch mark := r.Replicas.Stranger(state, g); {
	case mark.Until != "":
		add("host group %s: %s acknowledged writes outside the record: a lossless failover needs a recorded replica with %s", g.Name, mark.Hosts, mark.Until)
	case mark.Marked():
		add("host group %s: %s acknowledges writes since %s and is not a recorded replica, so no failover is lossless: run `STOP SLAVE IO_THREAD; SET GLOBAL rpl_semi_sync_slave_enabled=0; START SLAVE IO_THREAD` there and correct its my.cnf, or add it to the group with an agent",
			g.Name, mark.Hosts, display.Time(mark.Since).Format(time.RFC3339))
	}
}

// restartProblems reports a primary that is held back.
func (r *Reporter) restartProblems(g *fsm.HostGroup, add addProblem) {
	hold, held := r.Replicas.Hold(g)
	primary, reopen := g.Datasources[g.Writable], fmt.Sprintf("`zeroctl group reopen %s --reason TEXT`", g.Name)
	switch {
	case !held:
	case hold.Rewound:
		add("host group %s: %s was restarted without the data of its last transactions, and stays read-only: run `zeroctl switch start --group %s --failover --reason TEXT`",
			g.Name, primary, g.Name)
	case hold.Lacks != "":
		add("host group %s: %s was restarted without %s, which replicas have received, and stays read-only: keep them with `zeroctl switch start --group %s --failover --reason TEXT`, or give them up with %s",
			g.Name, primary, hold.Lacks, g.Name, reopen)
	case hold.Lasting && g.Stranger.Marked():
		add("host group %s: %s was restarted, and stays read-only: %s; put the primary's newest data back, or save what only that server has and open the primary with %s",
			g.Name, primary, hold.Doubt, reopen)
	case hold.Lasting:
		add("host group %s: %s was restarted, and stays read-only: %s; bring that server and its agent back, or open the primary with %s",
			g.Name, primary, hold.Doubt, reopen)
	default:
		add("host group %s: %s was restarted, and stays read-only: %s", g.Name, primary, hold.Doubt)
	}
}
