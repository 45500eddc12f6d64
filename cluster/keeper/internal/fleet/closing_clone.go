package fleet

import (
	"slices"
	"time"

	"github.com/zerokeeper/zero/fsm"
)

// closedForClone says who must keep writes from a primary that donates a clone while no replica acknowledges.
// The proxies hold writes first and open last, so that no client gets error 1290 from the read-only server.
func (s *Server) closedForClone(state *fsm.State, g *fsm.HostGroup) (proxies, server bool) {
	clone := g.ClosingClone(state)
	if clone == nil {
		return false, false
	}
	since := func(at int64) time.Duration { return s.env.Now().Sub(time.Unix(0, at)) }
	relieved := g.MayDegrade() || slices.ContainsFunc(g.ReplicaSet(), func(address string) bool {
		beat := s.fleet.Presence.Agent(address)
		unheard := !beat.Heard && !beat.Silent // an election must not close a primary that this replica has opened
		return address != clone.Key.Address && (unheard || beat.Fresh() && beat.Receiving && beat.SemiSync.Replica)
	})
	if clone.Running() && !relieved {
		return true, since(clone.Started).Abs() >= s.times.HeartbeatInterval*5/4
	}
	return (clone.Running() || since(clone.Ended) < s.times.Lease) && !s.fleet.Presence.Agent(g.Primary()).Open(g), false
}
