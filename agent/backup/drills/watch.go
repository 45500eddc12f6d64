package drills

import (
	"context"
	"time"

	"github.com/zerokeeper/zero/agent/backup"
	"github.com/zerokeeper/zero/transport/wait"
)

// watch reads the record for an agent without a schedule, so that a failed drill stays known.
func (s *Schedule) watch(ctx context.Context) {
	for pause := time.Second; wait.Sleep(ctx, pause); {
		group, _, err := s.cfg.Group()
		if err != nil {
			continue
		}
		pause = pollInterval
		if known, err := readRecord(ctx, backup.Archive{Store: s.cfg.Storage, Group: group}); err == nil { // the audit reports the storage
			s.mu.Lock()
			s.known = known
			s.mu.Unlock()
		}
	}
}
