package sites

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/site"
)

// A promotion enables only the scheduled events that were seen running at the source. A cut-over and a demotion turn the
// source's scheduler off, so the last look cannot tell which those are, and the record remembers them.

func without(names, others []string) []string {
	return slices.DeleteFunc(slices.Clone(names), func(name string) bool { return slices.Contains(others, name) })
}

// schedulerOff is false for an unknown value.
func schedulerOff(value string) bool { return value != "" && value != "ON" }

// noteEvents records a look at the source's enabled events, of which idle do not run now. It returns those that stay off.
func noteEvents(record *fsm.Site, enabled, idle []string) (off []string) {
	off = without(idle, record.SourceEvents())
	record.SetSourceEvents(without(enabled, off))
	return off
}

func noteOutsideEvents(record *fsm.Site, found site.Inspection) (off []string) {
	if schedulerOff(found.Scheduler) {
		return noteEvents(record, found.Events, found.Events)
	}
	return noteEvents(record, found.Events, nil)
}

// watchEvents follows the events of an outside source, which may change after the copy. Another fleet reports its own.
func (s *Sites) watchEvents(ctx context.Context, state *fsm.State, g *fsm.HostGroup) (time.Duration, error) {
	if g.Site.Role != fsm.SiteStandby || g.Site.Paired() || g.Site.Moves() {
		return time.Second, nil
	}
	source, err := s.Source(state, g)
	if err != nil {
		return watchEvery, err
	}
	found, err := s.inspect(ctx, g, source, site.InspectOrder{OnlyEvents: true})
	if err != nil {
		return watchEvery, err
	}
	if found.Scheduler == "" { // an old agent has inspected everything, which costs the source more
		return time.Minute, nil
	}
	to := g.Site
	noteOutsideEvents(&to, found)
	return watchEvery, s.change(ctx, g, to, "")
}

// ownEvents returns a main site's events for its report. During a switch, the scheduler counts as it was before the fence.
func (s *Sites) ownEvents(g *fsm.HostGroup, view *api.ClientView) (enabled, idle []string) {
	var off bool
	s.remember(g.Name, func(m *memory) {
		if g.OpenSwitch == "" || m.scheduler == "" {
			m.scheduler = view.Settings["event_scheduler"]
		}
		off = schedulerOff(m.scheduler)
	})
	inherited := g.Site.SourceEvents() // a promoted primary is about to enable these, and to start its scheduler
	enabled = append([]string{}, view.Events...)
	for _, event := range inherited {
		if slices.Contains(view.Asleep, event) {
			enabled = append(enabled, event)
		}
	}
	if off {
		idle = without(enabled, inherited)
	}
	return enabled, idle
}

// planEvents adds to a promotion's plan the events that start, and those that stay off.
func (s *Sites) planEvents(plan *site.Plan, g *fsm.HostGroup, record fsm.Site, off []string) {
	start := record.SourceEvents()
	if view := s.primary(g).Clients; view != nil { // a former main site has enabled ones
		start = append(start, without(view.Events, start)...)
	}
	if len(start) > 0 {
		plan.Steps = append(plan.Steps, "have these scheduled events enabled here: "+strings.Join(start, ", "))
	}
	warnOfEvents(plan, without(off, start))
}

func warnOfEvents(plan *site.Plan, off []string) {
	if len(off) > 0 {
		plan.Warnings = append(plan.Warnings, "these scheduled events stay off here, because zero has not seen them enabled at the source with event_scheduler=ON: "+
			strings.Join(off, ", ")+"; to start one, run ALTER EVENT ... ENABLE on this group's primary after the promotion")
	}
}
