package fleet

import (
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
)

// groupTLS returns the strongest TLS that a group's servers other than except replicate with, or nil if no agent has said.
// A primary that never had a source follows with these settings.
func (s *Server) groupTLS(g *fsm.HostGroup, except string) (strongest *api.ReplicationTLS) {
	for _, address := range g.Datasources {
		if beat := s.fleet.Presence.Agent(address); beat.Heard && address != except && strength(beat.ReplicationTLS) > strength(strongest) {
			strongest = beat.ReplicationTLS
		}
	}
	return strongest
}

// strength orders TLS settings by how well they identify the source.
func strength(t *api.ReplicationTLS) int {
	switch {
	case t == nil:
		return 0
	case !t.Enabled:
		return 1
	case t.Verify:
		return 4
	case t.CA != "" || t.CAPath != "":
		return 3
	}
	return 2
}
