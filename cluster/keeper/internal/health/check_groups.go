package health

import (
	"strings"
	"time"

	"github.com/zerokeeper/zero/cluster/keeper/internal/display"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/finding"
)

// checkHolds reports the holds on a group's automatic switches.
func (r *Reporter) checkHolds(state *fsm.State, g *fsm.HostGroup, out *report) {
	now := r.Env.Now().UnixNano()
	if g.Maintenance.Active(now) {
		out.add(finding.Maintenance.About(g.Name, "automatic failover of host group %s is paused, %s", g.Name, g.Maintenance).
			With(finding.Zeroctl("group", "maintenance", g.Name, "off")))
	}
	r.checkBlock(state, g, out)
}

// checkFrozen reports a frozen group, and implausible stamps.
func (r *Reporter) checkFrozen(state *fsm.State, g *fsm.HostGroup, out *report) {
	if g.IsFrozen() {
		f := finding.GroupFrozen.About(g.Name, "host group %s is FROZEN, nobody may write to it: %s", g.Name, g.Frozen)
		if r.leading() { // only the leader knows
			if waits, _ := r.Freezer.Progress(state, g); len(waits) > 0 {
				f.Text += "; it waits for " + strings.Join(waits, "; ")
			}
		}
		out.add(f)
	}
	for _, address := range g.Datasources {
		beat := r.Presence.Agent(address)
		if s := beat.Stamp; beat.Heard && beat.HostGroup == g.Name {
			if ahead, sensible := g.Ahead(state.Epoch(), s.Epoch, s.Generation, s.Step); ahead && !sensible {
				out.add(finding.StampImplausible.About(address,
					"the agent of %s says that it has seen the fencing token %s of host group %s, which no restore explains; it obeys nothing lower", address, s, g.Name))
			}
		}
	}
}

// checkSwitch reports an open switch.
func (r *Reporter) checkSwitch(state *fsm.State, g *fsm.HostGroup, out *report) {
	if g.OpenSwitch == "" {
		return
	}
	f := finding.SwitchOpen.About(g.Name, "switch %s of host group %s is open", g.OpenSwitch, g.Name)
	f.StopsWrites = holdsTooLong(state.Switch(g.OpenSwitch), r.Env.Now())
	if progress := r.Switches.Progress(g.OpenSwitch); progress != "" {
		f.Text += ": " + progress
	}
	out.add(f)
}

// checkObstacles reports what would prevent the next failover, automatic or not, and refused failovers.
func (r *Reporter) checkObstacles(state *fsm.State, g *fsm.HostGroup, out *report) {
	if r.checkAwaited(state, g, out) {
		return
	}
	if !g.Settings.AutoFailover || !g.Settings.EnableSwitch {
		r.checkManualFailover(state, g, out)
		return
	}
	if list := r.Survey.Obstacles(state, g); len(list) > 0 {
		out.add(finding.FailoverObstacle.About(g.Name, "host group %s would not fail over automatically: %s", g.Name, strings.Join(list, "; ")))
	}
	if last := r.Switches.LastRefusal(g.Name); last != nil && last.Failovers > 0 {
		out.add(finding.FailoverRefused.About(g.Name, "host group %s: its primary is gone, and %s refused, the last one %s ago: %s",
			g.Name, display.Count(last.Failovers, "failover was", "failovers were"), r.Env.Now().Sub(last.Time).Round(time.Second), last.Error))
	}
}

// checkManualFailover reports what would prevent an operator's failover, which needs no votes.
func (r *Reporter) checkManualFailover(state *fsm.State, g *fsm.HostGroup, out *report) {
	if len(g.Datasources)-len(g.Settings.Observers)+len(g.StandIns) == 1 {
		out.add(finding.NoReplica.About(g.Name, "host group %s has no replica that could take over", g.Name))
		return
	}
	manual := *g
	manual.Settings.NeedVote = false
	if list := r.Survey.Obstacles(state, &manual); len(list) > 0 {
		out.add(finding.FailoverObstacle.About(g.Name, "an operator's failover of host group %s would be refused: %s", g.Name, strings.Join(list, "; ")))
	}
}
