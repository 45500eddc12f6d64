package fleet

import (
	"cmp"
	"slices"

	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
)

// eventsToWake lists the scheduled events that ran on a former primary and that replication disabled on this one. An event that
// replication had disabled on a former primary too says nothing of the operator's wish, so the primary before that one decides.
// Before a site's promotion, that was the source. If this leader has not heard a former primary's agent, the list decides
// that the new primary's agent has kept from its time as a replica.
func (s *Server) eventsToWake(state *fsm.State, g *fsm.HostGroup) (wake []string, marks api.EventMarks) {
	primary := g.Primary()
	beat := s.fleet.Presence.Agent(primary)
	if !g.Site.Writes() || beat.Clients == nil || len(beat.Clients.Asleep) == 0 {
		return nil, marks
	}
	asleep := slices.Clone(beat.Clients.Asleep)
	kept, keptMarks := beat.Clients.PrimaryEvents, beat.Clients.PrimaryMarks
	for _, former := range formerPrimaries(state, g) {
		beat := s.fleet.Presence.Agent(former)
		if beat.Clients == nil {
			marks.Take(keptMarks, among(asleep, kept)...)
			return append(wake, among(asleep, kept)...), marks // earlier primaries may be out of date
		}
		asleep = slices.DeleteFunc(asleep, func(name string) bool {
			if slices.Contains(beat.Clients.Events, name) {
				wake = append(wake, name)
				marks.Take(beat.Clients.EventMarks, name)
				return true
			}
			return !slices.Contains(beat.Clients.Asleep, name)
		})
	}
	marks.Take(keptMarks, among(asleep, kept)...)
	return append(wake, among(asleep, slices.Concat(g.Site.SourceEvents(), kept))...), marks
}

func among(names, others []string) []string {
	return slices.DeleteFunc(slices.Clone(names), func(name string) bool { return !slices.Contains(others, name) })
}

// primaryEvents returns Grant.PrimaryEvents for a replica. It includes the events that the primary has yet to enable. In a
// standby site the list is empty, because the site's record has the source's events.
func (s *Server) primaryEvents(state *fsm.State, g *fsm.HostGroup, replica string) ([]string, api.EventMarks) {
	primary, own := s.fleet.Presence.Agent(g.Primary()).Clients, s.fleet.Presence.Agent(replica).Clients
	if primary == nil || own == nil {
		return nil, api.EventMarks{}
	}
	events := []string{}
	wake, marks := s.eventsToWake(state, g)
	if g.Site.Writes() {
		events = append(append(events, primary.Events...), wake...)
		slices.Sort(events)
		marks.Take(primary.EventMarks, primary.Events...)
	}
	if slices.Equal(events, own.PrimaryEvents) && marks.Equal(own.PrimaryMarks) {
		return nil, api.EventMarks{}
	}
	return events, marks
}

// formerPrimaries lists the group's earlier primaries since its site's promotion, latest first, except the current one.
func formerPrimaries(state *fsm.State, g *fsm.HostGroup) []string {
	switches := slices.DeleteFunc(state.Switches(), func(sw *fsm.Switch) bool {
		return sw.Group != g.Name || !slices.ContainsFunc(sw.Steps, func(step fsm.Step) bool { return step.State == fsm.StatePromoting })
	})
	slices.SortFunc(switches, func(a, b *fsm.Switch) int { return cmp.Compare(b.Number, a.Number) })
	var list []string
	for _, sw := range switches {
		if sw.Kind == fsm.KindPromote {
			break
		}
		if sw.FromAddress != g.Primary() && !slices.Contains(list, sw.FromAddress) {
			list = append(list, sw.FromAddress)
		}
	}
	return list
}
