package fleet

import (
	"slices"
	"strings"

	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/fit"
)

// Donates reports whether the agent offers clones, and answers their rehearsal. An older agent would log each as an intruder.
func (b AgentBeat) Donates() bool { return b.Tasks.CanDonate && b.Rehearsal != nil && b.Listen != "" }

// LacksPlugins lists the plugins of a MySQL donor that the server is known to lack. A clone needs them all.
func (b AgentBeat) LacksPlugins(donor AgentBeat) []string {
	if b.Clients == nil || donor.Clients == nil {
		return nil
	}
	own, known := b.Clients.Settings[fit.Plugins]
	return slices.DeleteFunc(strings.Split(donor.Clients.Settings[fit.Plugins], ","), func(plugin string) bool {
		return !known || plugin == "" || slices.Contains(strings.Split(own, ","), plugin)
	})
}

// donors lists the agents with which the one at address rehearses a clone.
func (s *Server) donors(g *fsm.HostGroup, address string) (list []api.Peer) {
	for _, other := range g.Datasources {
		if beat := s.fleet.Presence.Agent(other); other != address && beat.Donates() {
			list = append(list, api.Peer{Address: other, Listen: beat.Listen})
		}
	}
	return list
}
