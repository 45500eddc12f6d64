package fleet

import (
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
)

// Donates reports whether the agent offers clones, and answers their rehearsal. An older agent would log each as an intruder.
func (b AgentBeat) Donates() bool { return b.Tasks.CanDonate && b.Rehearsal != nil && b.Listen != "" }

// donors lists the agents with which the one at address rehearses a clone.
func (s *Server) donors(g *fsm.HostGroup, address string) (list []api.Peer) {
	for _, other := range g.Datasources {
		if beat := s.fleet.Presence.Agent(other); other != address && beat.Donates() {
			list = append(list, api.Peer{Address: other, Listen: beat.Listen})
		}
	}
	return list
}
