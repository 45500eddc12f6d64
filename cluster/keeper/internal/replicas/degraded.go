package replicas

import (
	"fmt"
	"strings"
	"time"

	"github.com/zerokeeper/zero/cluster/keeper/internal/display"
	"github.com/zerokeeper/zero/cluster/keeper/internal/position"
	"github.com/zerokeeper/zero/fsm"
)

// degraded returns the next change to the group's semi-sync state, or nil.
func (v recordView) degraded() *fsm.SetDegraded {
	g, p := v.group, v.beats[v.primary]
	if g.OpenSwitch != "" && g.Step != fsm.StepIdle {
		return nil // R17: fixed during a switch
	}
	allowed, stuck, alone := g.MayDegrade(), v.stuck(), v.whyAlone()
	d := g.Degraded
	commitsWait := p.SemiSync.Source && (!d.On() || d.Restoring && v.acted(p, d.Index))
	switch {
	case commitsWait && allowed && stuck != "":
		return &fsm.SetDegraded{To: fsm.SemiSyncOff, Why: stuck}
	case alone != "" && (!d.On() || d.Restoring):
		return &fsm.SetDegraded{To: fsm.SemiSyncOff, Why: alone}
	case d.On() && !d.Restoring && !allowed && !g.AwaitsFirstReplica():
		return &fsm.SetDegraded{To: fsm.SemiSyncRestoring, Why: "the policy is " + fsm.PolicyLossless}
	case d.On() && !d.Restoring:
		if who := v.caughtUp(); who != "" && alone == "" {
			return &fsm.SetDegraded{To: fsm.SemiSyncRestoring, Why: who + " is connected and has caught up"}
		}
	case d.Alone:
		if who := v.hasLoneWrites(); who != "" {
			return &fsm.SetDegraded{To: fsm.SemiSyncOn, Why: who + " acknowledges, and has all that the primary wrote in asynchronous fallback"}
		}
	case d.Restoring && v.acted(p, d.Index) && p.SemiSync.Source && (p.SemiSync.Clients > 0 || !allowed): // R20: semi-sync is on
		return &fsm.SetDegraded{To: fsm.SemiSyncOn, Why: "commits wait for an acknowledgement"}
	}
	return nil
}

// stuck says why the primary's commits get no semi-sync acknowledgement, or returns "".
func (v recordView) stuck() string {
	s := v.beats[v.primary].SemiSync
	if !v.beats[v.primary].Fresh() || !s.Managed || s.Waiting == 0 || time.Duration(s.WaitMS)*time.Millisecond < ackStuck {
		return ""
	}
	who := "none of " + strings.Join(v.group.ReplicaSet(), ", ") + " acknowledges"
	if len(v.group.Recorded) == 0 {
		who = "the semi-sync set has no replica that may acknowledge"
	}
	return fmt.Sprintf("%d commits wait for an acknowledgement: %s", s.Waiting, who)
}

// caughtUp names a recorded replica that is connected and has what the primary had
// a heartbeat ago.
func (v recordView) caughtUp() string {
	p := v.beats[v.primary]
	want := position.Required(p.PositionBefore)
	unwritten := (v.group.AwaitsFirstReplica() || v.group.Degraded.Alone) && p.Answers() && p.Position == ""
	for _, r := range v.group.Recorded {
		b := v.beats[r.Address]
		receives := b.Fresh() && b.Receiving && b.Source == v.primary
		acknowledges := r.State != fsm.ReplicaLeaving && b.SemiSync.Replica && v.acted(b, r.Index)
		if receives && acknowledges && (unwritten || position.Required(b.Received).Covers(want)) {
			return r.Address
		}
	}
	return ""
}

// Stuck says why a group's commits get no semi-sync acknowledgement, or returns "".
func (r *Record) Stuck(state *fsm.State, g *fsm.HostGroup) string {
	return r.viewRecord(state, g).stuck()
}

// Degradation says since when a group is degraded and why, or returns "". g may be nil.
func Degradation(g *fsm.HostGroup) string {
	if g == nil || !g.Degraded.On() {
		return ""
	}
	return fmt.Sprintf("degraded since %s: %s", display.Time(g.Degraded.Since).Format(time.RFC3339), g.Degraded.Why)
}
