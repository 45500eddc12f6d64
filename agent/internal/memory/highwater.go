package memory

import (
	"context"
	"maps"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/transport/wait"
)

// A failover counts every transaction that a replica ever received, even if the relay log was lost since (R27). The
// agent tracks this high-water mark, and stores it when the primary falls silent and before replication changes.

// WithHighWater returns the memory, and the highest position received in the memory's reign. Callers must not change
// that position.
func (s *Store) WithHighWater() (Memory, mysql.GTIDPos) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.memory, s.highWater
}

// HighWater returns the highest position received in this reign.
func (s *Store) HighWater() mysql.GTIDPos {
	_, mark := s.WithHighWater()
	return mark
}

// RaiseHighWater advances the mark to what a replica of the primary has received. It writes no file.
func (s *Store) RaiseHighWater(r *mysql.Replication) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if r == nil || r.Source() != s.memory.Primary {
		return
	}
	position, err1 := mysql.ParseGTIDPos(r.GtidIOPos)
	before, err2 := mysql.ParseGTIDPos(s.memory.Before)
	if err1 != nil || err2 != nil {
		return
	}
	maps.DeleteFunc(position, func(domain uint32, g mysql.GTID) bool { return before[domain] == g })
	s.highWater = s.highWater.Merge(position)
}

// markEvery is how often received.json is updated.
const markEvery = 200 * time.Millisecond

// KeepHighWater updates received.json until ctx ends, and once more then. Give it a goroutine of its own, so that a hung
// disk blocks nothing else.
func (s *Store) KeepHighWater(ctx context.Context, log hclog.Logger) {
	for told := false; ctx.Err() == nil; {
		wait.Sleep(ctx, markEvery)
		m, mark := s.WithHighWater()
		if len(mark) == 0 {
			continue
		}
		err := s.markFile.write(received{m.HostGroup, m.Committed, m.Reign, mark.String()})
		if err != nil && !told {
			log.Warn("if this agent is killed, a failover may not know what this replica had received", "datasource", m.Address, "error", err)
		}
		told = err != nil
	}
}
