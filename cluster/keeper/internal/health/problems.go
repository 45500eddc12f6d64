package health

import (
	"fmt"
	"strings"
	"time"

	"github.com/zerokeeper/zero/cluster/keeper/internal/display"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
)

// addProblem appends one line to the problems.
type addProblem func(format string, args ...any)

// problems lists the problems that `zeroctl status` prints.
func (r *Reporter) problems(state *fsm.State, members []api.Member) []string {
	list := []string{}
	add := func(format string, args ...any) { list = append(list, fmt.Sprintf(format, args...)) }
	r.heldProblems(state, add)
	voters := 0
	for _, m := range members {
		if m.Voter {
			voters++
		}
	}
	if voters < 3 && !r.Dev {
		add("%d voting keepers: the loss of one stops all changes; run three or five", voters)
	}
	r.proxyProblems(state, add)
	r.frozenProblems(state, add)
	for _, g := range state.Groups() {
		r.recordProblems(state, g, add)
		if r.leading() { // only the leader has the heartbeats
			r.passwordProblems(state, g, add)
			r.reachProblems(state, g, add)
			r.obstacleProblems(state, g, add)
			r.fitProblems(state, g, add)
		}
		if g.OpenSwitch != "" {
			progress := r.Switches.Progress(g.OpenSwitch)
			if progress != "" {
				progress = ": " + progress
			}
			add("switch %s of host group %s is open%s", g.OpenSwitch, g.Name, progress)
		}
		r.serverProblems(state, g, add)
	}
	return list
}

// heldProblems reports every hold on automatic switches.
func (r *Reporter) heldProblems(state *fsm.State, add addProblem) {
	now := r.Env.Now()
	if brake := state.Brake(); brake.Active(now.UnixNano()) {
		add("THE BRAKE IS ON, %s: nothing is switched automatically in the whole cluster", brake)
	}
	for _, g := range state.Groups() {
		if g.Maintenance.Active(now.UnixNano()) {
			add("host group %s is in maintenance, %s", g.Name, g.Maintenance)
		}
		if id, until := g.AckPending(now.UnixNano()); id != "" {
			add("failover %s of host group %s is not acknowledged: the next automatic failover waits for `zeroctl switch ack %s`, or until %s",
				id, g.Name, id, display.Time(until).Format(time.RFC3339))
		}
	}
}

// frozenProblems reports frozen groups and implausible stamps.
func (r *Reporter) frozenProblems(state *fsm.State, add addProblem) {
	for _, g := range state.Groups() {
		if g.IsFrozen() {
			text := fmt.Sprintf("host group %s is FROZEN, nobody may write to it: %s", g.Name, g.Frozen)
			if r.leading() { // only the leader knows
				if waits, _ := r.Freezer.Progress(state, g); len(waits) > 0 {
					text += "; it waits for " + strings.Join(waits, "; ")
				}
			}
			add("%s", text)
		}
		for _, address := range g.Datasources {
			beat := r.Presence.Agent(address)
			if s := beat.Stamp; beat.Heard && beat.HostGroup == g.Name {
				if ahead, sensible := g.Ahead(state.Epoch(), s.Epoch, s.Generation, s.Step); ahead && !sensible {
					add("the agent of %s says that it has seen the stamp %s of host group %s, which no restore explains; it obeys nothing lower: give it an empty data directory",
						address, s, g.Name)
				}
			}
		}
	}
}

// obstacleProblems reports what would prevent a failover, and refused failovers.
func (r *Reporter) obstacleProblems(state *fsm.State, g *fsm.HostGroup, add addProblem) {
	if !g.Settings.AutoFailover || !g.Settings.EnableSwitch {
		return
	}
	if list := r.Survey.Obstacles(state, g); len(list) > 0 {
		add("host group %s would not fail over automatically: %s", g.Name, strings.Join(list, "; "))
	}
	if last := r.Switches.LastRefusal(g.Name); last != nil && last.Failovers > 0 {
		add("host group %s: its primary is gone, and %s refused, the last one %s ago: %s",
			g.Name, display.Count(last.Failovers, "failover was", "failovers were"),
			r.Env.Now().Sub(last.Time).Round(time.Second), last.Error)
	}
}
