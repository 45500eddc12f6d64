package fsm

// byFirstReplica is the author of the Degraded with which a single server's group grows.
const byFirstReplica = "clone_alone"

// AwaitsFirstReplica reports whether a group that had one server still commits as it did then, without an acknowledgement.
func (g *HostGroup) AwaitsFirstReplica() bool {
	return g.Settings.CloneAlone && g.Degraded.By == byFirstReplica
}

// ClosingClone returns the newest clone that has closed the group's present primary, or nil. The clone may have ended.
func (g *HostGroup) ClosingClone(s *State) (clone *Task) {
	for _, address := range g.Datasources {
		each(s.txn(), tableTasks, key(address, TaskClone), func(t *Task) bool {
			if t.Closes && t.Group == g.Name && t.Committed == g.Committed && (clone == nil || t.Number > clone.Number) {
				clone = t
			}
			return true
		})
	}
	return clone
}
