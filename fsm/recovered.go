package fsm

import "fmt"

// Recovered returns the first state of a recovered Raft group, at index and term. That state has a
// new cluster id, the next epoch, no usable join token, and every host group frozen (R25). Recovery is not a command,
// because only one keeper takes part.
func (s *State) Recovered(index, term uint64, clusterID string) (*State, error) {
	return s.RecoveredAt(index, term, clusterID, 0)
}

// RecoveredAt is Recovered at a time in unix nanoseconds, which dates the events and the ends of open switches.
func (s *State) RecoveredAt(index, term uint64, clusterID string, now int64) (*State, error) {
	if index <= s.index || clusterID == "" || clusterID == s.ClusterID() {
		return nil, fmt.Errorf("recover cluster %s at entry %d: a later entry (not %d) and another id (not %q) are needed", s.ClusterID(), s.index, index, clusterID)
	}
	t := s.snapshot().begin(index, term)
	defer func() { t.Abort() }()
	t.header = Header{Time: now}
	m := t.meta()
	m.ClusterID = clusterID
	m.Epoch++
	t.put(tableMeta, &m)
	t.freezeAll("the keepers were recovered: who the primary is has to be asked")
	t.doubtMonitorTasks()
	t.withdrawJoinTokens()
	if t.logsEvents() {
		t.record(restored(m.Epoch))
	}
	if t.err != nil {
		return nil, t.err
	}
	return &State{database: t.commit(), index: index, term: term}, nil
}
