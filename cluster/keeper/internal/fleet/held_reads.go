package fleet

import (
	"slices"

	"github.com/zerokeeper/zero/cluster/keeper/internal/phrase"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
)

// holdsReads reports whether a group's primary must serve no reads, because it lacks writes or shows rows that may not last.
func (s *Server) holdsReads(state *fsm.State, g *fsm.HostGroup) bool {
	verdict, _ := s.Replicas.Admission(g)
	return verdict.Behind || g.Rewind.Undecided() && g.Rewind.State != fsm.RewindRestoring || s.mayStaySwapped(state, g) || s.mayShowPhantoms(g)
}

// mayStaySwapped reports whether the primary may still run on the restored data of a rewind that was given up during its swap.
// Only its agent brings the old data back, and the rewind does not wait for a silent agent.
func (s *Server) mayStaySwapped(state *fsm.State, g *fsm.HostGroup) bool {
	r := g.Rewind
	if r.State != fsm.RewindUndone || !phrase.IsUndoneWhile(r.Error, fsm.RewindSwapping) {
		return false
	}
	if r.Address != g.Primary() || g.Committed >= r.Generation { // a switch has committed since
		return false
	}
	if beat := s.fleet.Presence.Agent(r.Address); beat.Heard {
		return slices.ContainsFunc(beat.Tasks.Reports, func(t api.TaskReport) bool {
			return t.Kind == api.TaskRewind && t.ID == r.ID && t.State == api.TaskRunning
		})
	}
	// A new leader has only the record. An agent that stayed away was recorded as lost soon after the rewind's end.
	lostBy := r.Since + 2*s.times.LostAfter.Nanoseconds()
	agent := state.Agent(r.Address)
	return s.env.Now().UnixNano() < lostBy || agent != nil && agent.Status == fsm.StatusLost && agent.Since < lostBy
}
