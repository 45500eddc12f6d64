package fleet

import (
	"slices"

	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/gtid"
)

// replaced returns Grant.Replaced for a server that is not the primary of g.
func (s *Server) replaced(state *fsm.State, g *fsm.HostGroup, address string) *api.Replacement {
	if !g.IsMySQL() || s.fleet.Presence.Agent(address).Source != "" {
		return nil
	}
	return replacement(state.Switches(), g.Name, address)
}

// replacement describes the last committed switch away from a server, if that was a lossless failover (R45).
func replacement(switches []*fsm.Switch, group, address string) *api.Replacement {
	var last *fsm.Switch
	for _, s := range switches {
		away := s.Group == group && s.FromAddress == address && s.Committed()
		if away && (last == nil || s.Generation > last.Generation) {
			last = s
		}
	}
	if last == nil || last.Kind != fsm.KindFailover || last.Policy == fsm.PolicyAvailable || last.MayBeLost != "" {
		return nil
	}
	received, _ := gtid.Parse(last.Position.GTIDPos) // the union has the errors
	asked := []string{address}
	for _, r := range last.Replicas {
		if r.Stopped {
			set, _ := gtid.Parse(r.Received)
			received, asked = received.Union(set), append(asked, r.Address)
		}
	}
	if received.Err() != nil {
		return nil
	}
	unasked := slices.ContainsFunc(last.Members, func(member string) bool { return !slices.Contains(asked, member) })
	return &api.Replacement{Generation: last.Generation, Received: received.String(), AskedAll: !unasked}
}
