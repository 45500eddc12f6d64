package fleet

import "github.com/zerokeeper/zero/fsm"

// noFailoverFollows reports whether a group's primary is dead, and the last failover blocks the next for longer than the
// server's start would wait for it. The block does not apply to a clean stop, or to a failover that supersedes a switch.
func (s *Server) noFailoverFollows(g *fsm.HostGroup) bool {
	beat := s.fleet.Presence.Agent(g.Datasources[g.Writable])
	if !beat.Dead || beat.Stopping != "" || g.OpenSwitch != "" {
		return false
	}
	blocking, _ := g.AckPending(s.env.Now().Add(s.times.Lease).UnixNano())
	return blocking != ""
}
