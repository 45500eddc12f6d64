package rolestate

import (
	"cmp"
	"context"
	"time"

	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/transport/gtid"
	"github.com/zerokeeper/zero/transport/wait"
)

// A failover counts every transaction that a replica ever received, even if the relay log was lost since (R27). The
// agent tracks this high-water mark, and stores it when the primary falls silent and before replication changes.
//
// A parked replica acknowledges the new primary's writes before its agent hears of the commit, which may take long. It
// therefore has a second mark, which counts only once the candidate is the primary. Until then that mark may hold errant
// writes of the candidate.

// WithHighWater returns the memory, and the highest position received in the memory's reign. That position is never unknown.
func (s *Store) WithHighWater() (Memory, gtid.Set) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.memory, s.highWater
}

// ReceivedFrom returns the mark under a primary, which may be the candidate at which the replica is still parked.
func (s *Store) ReceivedFrom(primary string) gtid.Set {
	s.mu.Lock()
	defer s.mu.Unlock()
	if primary == s.memory.Parked && primary != s.memory.Primary {
		return s.parkedMark
	}
	return s.highWater
}

// RaiseHighWater advances the mark to what a replica has received from the primary, in a catch-up, or while parked. It
// writes no file. A position that is unreadable, or of another flavour than the mark, is an error and changes nothing.
func (s *Store) RaiseHighWater(r *mysql.Replication) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	raised := &s.highWater
	switch {
	case r == nil || s.memory.IsAbandoned() || s.memory.MissedRewind:
		return nil
	case r.Source() == s.memory.Primary || r.Source() == s.memory.Detour:
	case s.memory.IsParked(r):
		raised = &s.parkedMark
	default:
		return nil
	}
	position, err1 := gtid.Parse(r.GtidIOPos)
	before, err2 := gtid.Parse(s.memory.Before)
	switch {
	case position.IsMySQL() && !s.highWater.IsMariaDB(): // the position also has what the replica wrote or claimed itself
		if position, err1 = gtid.Parse(r.Retrieved); position.Covers(before) {
			position = position.Minus(before)
		}
	case !before.Empty():
		position = position.Drop(func(last gtid.ID) bool { return before.Last(last.Domain) == last })
	}
	mark := raised.Union(position)
	if err := cmp.Or(err1, err2, mark.Err()); err != nil {
		return err
	}
	*raised = mark
	return nil
}

// markEvery is how often received.json is updated.
const markEvery = 200 * time.Millisecond

// KeepHighWater updates received.json until ctx ends, and once more then. Give it a goroutine of its own, so that a hung
// disk blocks nothing else.
func (s *Store) KeepHighWater(ctx context.Context) {
	for told, goesOn := false, true; goesOn; {
		goesOn = wait.Tick(ctx, markEvery)
		s.mu.Lock()
		m, mark, parked := s.memory, s.highWater, s.parkedMark
		s.mu.Unlock()
		if m.HostGroup == "" && mark.Empty() && parked.Empty() {
			continue
		}
		err := s.markFile.write(received{m.HostGroup, m.Committed, m.Reign, mark.String(), m.ParkedIn, parked.String()})
		if err != nil && !told {
			s.log.Warn("if this agent is killed, a failover may not know what this replica had received", "datasource", m.Address, "error", err)
		}
		told = err != nil
	}
}

// Vouch adds a MySQL replica's own transactions that the primary has. The primary never sends those, and a failover would
// take them for errant.
func (s *Store) Vouch(own gtid.Set) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if mark := s.highWater.Union(own); mark.Err() == nil {
		s.highWater = mark
	}
}
