package fleet

import (
	"cmp"
	"slices"

	"github.com/zerokeeper/zero/fsm"
)

// eventsToWake lists the scheduled events that ran on a former primary and that replication disabled on this one. An event that
// replication had disabled on a former primary too says nothing of the operator's wish, so the primary before that one decides.
// Before a site's promotion, that was the source.
func (s *Server) eventsToWake(state *fsm.State, g *fsm.HostGroup) []string {
	primary := g.Datasources[g.Writable]
	beat := s.fleet.Presence.Agent(primary)
	if !g.Site.Writes() || beat.Clients == nil || len(beat.Clients.Asleep) == 0 {
		return nil
	}
	var wake []string
	asleep := slices.Clone(beat.Clients.Asleep)
	for _, former := range formerPrimaries(state, g) {
		beat := s.fleet.Presence.Agent(former)
		if beat.Clients == nil {
			return wake // earlier primaries may be out of date
		}
		asleep = slices.DeleteFunc(asleep, func(name string) bool {
			if slices.Contains(beat.Clients.Events, name) {
				wake = append(wake, name)
				return true
			}
			return !slices.Contains(beat.Clients.Asleep, name)
		})
	}
	ran := g.Site.SourceEvents()
	return append(wake, slices.DeleteFunc(asleep, func(name string) bool { return !slices.Contains(ran, name) })...)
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
		if sw.FromAddress != g.Datasources[g.Writable] && !slices.Contains(list, sw.FromAddress) {
			list = append(list, sw.FromAddress)
		}
	}
	return list
}
