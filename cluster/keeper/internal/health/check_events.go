package health

import (
	"strings"

	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/finding"
)

// checkEvents reports enabled events on a primary whose scheduler is off. A restart or a promotion leaves such a primary
// unless its agent manages events.
func (r *Reporter) checkEvents(g *fsm.HostGroup, out *report) {
	primary := g.Primary()
	if beat := r.Presence.Agent(primary); beat.Answers() && !beat.ReadOnly && g.OpenSwitch == "" {
		out.add(located(g, primary, idleEvents(beat.Clients))...)
		out.add(located(g, primary, undecidedEvents(g, beat.Clients))...)
	}
}

func idleEvents(view *api.ClientView) []api.Finding {
	if view == nil || len(view.Events) == 0 {
		return nil
	}
	scheduler := view.Settings["event_scheduler"]
	if scheduler == "" || scheduler == "ON" {
		return nil
	}
	return finding.Bound([]api.Finding{finding.EventsIdle.New("its event_scheduler is %s, so these enabled events do not run: %s",
		scheduler, strings.Join(view.Events, ", "))})
}

// undecidedEvents reports the events that replication has disabled on a primary that an operator has named, as after a restore.
// No former primary tells which of them ran.
func undecidedEvents(g *fsm.HostGroup, view *api.ClientView) []api.Finding {
	if view == nil || len(view.Asleep) == 0 || !g.NamedByOperator() {
		return nil
	}
	return finding.Bound([]api.Finding{finding.EventsDisabled.New("its data comes from a replica, so these events do not run until ALTER EVENT enables "+
		"or disables each: %s", strings.Join(view.Asleep, ", "))})
}
