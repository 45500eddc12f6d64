package fsm

import "fmt"

// losslessLevel is the feature level from which HostGroup.LastGap is kept.
const losslessLevel = 17

// WaitsForReplica reports whether the group confirms a commit only after a replica has it, and its policy keeps such commits.
func (g *HostGroup) WaitsForReplica() bool {
	return g.Settings.Policy != PolicyAvailable && !g.Degraded.On() && len(g.Datasources) > 1
}

// Lossless names the stretch of a group's history in which no acknowledged write can have been lost. Switchovers, lossless
// failovers and complete restarts keep the name, and a name that has ended never returns. It is empty while nothing is promised.
func (g *HostGroup) Lossless(s *State) string {
	if s.FeatureLevel() < losslessLevel || !g.KeepsWrites() || g.IsFrozen() {
		return ""
	}
	return fmt.Sprintf("%.8s.%d.%d", s.ClusterID(), g.Decided, g.LastGap)
}

// noteGap ends the name that Lossless returns, because this entry may give up writes.
func (t *txn) noteGap(g *HostGroup) {
	if t.meta().Feature >= losslessLevel {
		g.LastGap = t.index
	}
}

// mayLose reports whether the new primary of a switch may lack acknowledged rows.
func (s *Switch) mayLose() bool {
	return s.MayBeLost != "" || s.Policy == PolicyAvailable || s.AcceptDifferences
}
