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
	primary := g.Datasources[g.Writable]
	if beat := r.Presence.Agent(primary); beat.Fresh() && beat.MySQL.Status == 1 && !beat.ReadOnly && g.OpenSwitch == "" {
		out.add(located(g, primary, idleEvents(beat.Clients))...)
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
