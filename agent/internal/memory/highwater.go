package memory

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

// WithHighWater returns the memory, and the highest position received in the memory's reign. That position is never unknown.
func (s *Store) WithHighWater() (Memory, gtid.Set) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.memory, s.highWater
}

// RaiseHighWater advances the mark to what a replica has received from the primary, or in a catch-up. It writes no file.
// A position that is unreadable, or of another flavour than the mark, is an error and changes nothing.
func (s *Store) RaiseHighWater(r *mysql.Replication) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if r == nil || r.Source() != s.memory.Primary && r.Source() != s.memory.Detour || s.memory.IsAbandoned() {
		return nil
	}
	position, err1 := gtid.Parse(r.GtidIOPos)
	before, err2 := gtid.Parse(s.memory.Before)
	if !before.Empty() {
		position = position.Drop(func(last gtid.ID) bool { return before.Last(last.Domain) == last })
	}
	mark := s.highWater.Union(position)
	if err := cmp.Or(err1, err2, mark.Err()); err != nil {
		return err
	}
	s.highWater = mark
	return nil
}

// markEvery is how often received.json is updated.
const markEvery = 200 * time.Millisecond

// KeepHighWater updates received.json until ctx ends, and once more then. Give it a goroutine of its own, so that a hung
// disk blocks nothing else.
func (s *Store) KeepHighWater(ctx context.Context) {
	for told := false; ctx.Err() == nil; {
		wait.Sleep(ctx, markEvery)
		m, mark := s.WithHighWater()
		if mark.Empty() {
			continue
		}
		err := s.markFile.write(received{m.HostGroup, m.Committed, m.Reign, mark.String()})
		if err != nil && !told {
			s.log.Warn("if this agent is killed, a failover may not know what this replica had received", "datasource", m.Address, "error", err)
		}
		told = err != nil
	}
}
