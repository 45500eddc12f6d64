package fleet

import (
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
)

// noFailoverFollows reports whether a dead primary keeps its role for longer than its start would wait for a failover: it has
// written alone (R44), or the last failover blocks the next. That block does not apply to a clean stop.
func (s *Server) noFailoverFollows(g *fsm.HostGroup, primary api.AgentHeartbeatRequest) bool {
	blocking, _ := g.AckPending(s.env.Now().Add(s.times.Lease).UnixNano())
	return g.Degraded.Alone || blocking != "" && primary.Stopping == ""
}
