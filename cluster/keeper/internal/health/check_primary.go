package health

import (
	"slices"
	"strings"
	"time"

	"github.com/zerokeeper/zero/cluster/keeper/internal/fleet"
	"github.com/zerokeeper/zero/cluster/keeper/internal/phrase"
	"github.com/zerokeeper/zero/cluster/keeper/tasks"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/finding"
)

// checkPrimary reports a primary that is down. It runs before all other checks, because many of them report the consequences.
func (r *Reporter) checkPrimary(state *fsm.State, g *fsm.HostGroup, out *report) {
	if !r.leading() || g.IsFrozen() || g.Rewind.Holds() {
		return
	}
	if r.Presence.Agent(g.Primary()).Empty {
		out.add(r.emptyPrimary(state, g))
		return
	}
	outage, down := r.Survey.Outage(state, g)
	if !down {
		return
	}
	primary, condition := g.Primary(), "down"
	if agent := state.Agent(primary); agent != nil && agent.ID != primary {
		primary = agent.ID + " (" + primary + ")"
	}
	if outage.Runs {
		condition = "unusable"
	}
	began := r.Env.Now().Add(-outage.Length).UTC().Truncate(time.Second)
	since := began.Format(time.RFC3339)
	if !outage.Dated {
		since += " or earlier"
	}
	f := finding.PrimaryDown.About(g.Name, "host group %s %s: its primary %s has been %s since %s: %s", g.Name, withoutPrimary(g), primary, condition, since, outage.Why)
	f.Group, f.Since, f.OrEarlier = g.Name, began, !outage.Dated
	f = r.withFailover(state, g, f, "the primary")
	last := state.Switch(g.LastSwitch)
	if left := g.CooldownLeft(r.Env.Now().UnixNano()); left > 0 && g.OpenSwitch == "" && last != nil && last.Kind == fsm.KindFailover {
		f = f.Advise("%s After failover %s, switch.frequency refuses the next one for another %s.", f.Remedy, last.ID, left.Round(time.Second))
	}
	out.add(f)
}

// emptyPrimary reports a primary without data (R42). The remedy depends on where the data still is.
func (r *Reporter) emptyPrimary(state *fsm.State, g *fsm.HostGroup) api.Finding {
	primary := g.Primary()
	f := finding.PrimaryEmpty.About(g.Name, "host group %s serves no client: its primary %s is empty, because its data directory was newly initialised", g.Name, primary)
	f.Group = g.Name
	other := func(is func(fleet.AgentBeat) bool) bool {
		return slices.ContainsFunc(g.Datasources, func(address string) bool { return is(r.Presence.Agent(address)) })
	}
	switch {
	case tasks.NeverRan(g) && !other(func(b fleet.AgentBeat) bool { return !b.Empty && b.MySQL.Status == 1 }):
		return f.Advise("If the group is new, run `%s` once all its servers answer.", finding.Zeroctl("repair", api.RepairCreate, primary).Shell)
	case !other(func(b fleet.AgentBeat) bool { return !b.Empty }):
		return f.Advise("Every server is empty, and the group has run before. Bring a volume back, or restore a backup on the primary. " +
			"To start again without the data, push the servers as a host group of another name.")
	}
	return r.withFailover(state, g, f, "the primary's data")
}

// withFailover adds the failover command that the keepers would accept. A failover that loses writes needs an operator's decision, so
// it appears only in the remedy's text, and not among the commands. lost names what the operator could bring back instead.
func (r *Reporter) withFailover(state *fsm.State, g *fsm.HostGroup, f api.Finding, lost string) api.Finding {
	if g.OpenSwitch != "" {
		return f.Advise("Switch %s is under way. `%s` shows how far it is.", g.OpenSwitch, finding.Zeroctl("switch", "show", g.OpenSwitch).Shell)
	}
	if awaited := new(report); r.checkAwaited(state, g, awaited) { // both findings must give the same advice
		return f.Advise("%s", awaited.list[0].Remedy)
	}
	obstacles := r.Survey.OperatorObstacles(state, g, "")
	if len(obstacles) == 0 {
		return f.With(replacePrimary(g))
	}
	if lasting := r.Survey.OperatorObstacles(state, g, fsm.PolicyAvailable); len(lasting) > 0 {
		return f.Advise("Bring %s back. A failover would be refused: %s.", lost, strings.Join(lasting, "; "))
	}
	return f.Advise("Bring %s back. A lossless failover would be refused: %s. To fail over and risk acknowledged writes, run `%s`.",
		lost, strings.Join(obstacles, "; "), replacePrimary(g, "--policy", fsm.PolicyAvailable).Shell)
}

// replacePrimary names the present primary, so that the command is refused once another server has taken over.
func replacePrimary(g *fsm.HostGroup, flags ...string) api.RemedyCommand {
	return finding.Zeroctl(append([]string{"failover", g.Name, "--from", g.Primary(), "--reason", "primary down"}, flags...)...)
}

// withholdRebuild takes the advice to rebuild out of replication-broken while the group's primary is down, or may
// have lost data. A replica with a broken applier goes on acknowledging, so its relay log may then hold the only copy of
// acknowledged writes.
func (out *report) withholdRebuild(f api.Finding) api.Finding {
	_, down := out.find(finding.PrimaryDown, f.Group, f.Group)
	_, empty := out.find(finding.PrimaryEmpty, f.Group, f.Group)
	_, restarted := out.find(finding.PrimaryRestarted, f.Group, f.Group)
	lost := down || empty || restarted
	if !lost || f.Kind != string(finding.ReplicationBroken) || !phrase.AdvisesRebuild(f.Remedy) {
		return f
	}
	f.Commands = nil
	return f.Advise("Fix the quoted error, or bring the primary back. Do not rebuild this server until the group has a primary: " +
		"its relay log may hold the only copy of acknowledged writes.")
}
