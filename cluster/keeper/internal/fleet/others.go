package fleet

import (
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/wire"
)

// others counts the proxies that could take the caller's clients, for stop_service.
func (s *Server) others(who wire.Principal) *api.OtherProxies {
	state, found := s.env.Store.State(), new(api.OtherProxies)
	for _, p := range s.fleet.Voters.Named(state, who.Hello.Cluster) {
		beat := s.fleet.Presence.Proxy(p)
		if p.ID == who.ID || p.Status != fsm.StatusUp || beat.Silent {
			continue
		}
		if !beat.Heard {
			return nil // a new leader does not know yet
		}
		found.Up++
		if reachesPrimaries(state, p.Cluster, beat.Probes) {
			found.Well++
		}
	}
	return found
}

func reachesPrimaries(state *fsm.State, cluster string, probes map[string]api.Probe) bool {
	for _, g := range state.Groups() {
		if probe := probes[g.Name]; g.Cluster == cluster && !g.Removed && (probe.Address != g.Primary() || probe.Failures > 0) {
			return false
		}
	}
	return true
}
