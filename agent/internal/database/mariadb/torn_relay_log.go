package mariadb

import (
	"context"

	"github.com/zerokeeper/zero/agent/internal/database/core"
)

// A power cut can end the relay log within an event. The SQL thread stops there, and parallel workers then drop the whole
// transactions that they still have queued. A single thread commits each transaction before it reads on.

const numRelayLogRead = 1594 // ER_SLAVE_RELAY_LOG_READ_FAILURE

// applySerially turns parallel replication off until stopApplying. The SQL thread must be stopped.
func (c *session) applySerially(ctx context.Context) error {
	mode, err := c.Value(ctx, "read slave_parallel_mode", "SELECT @@global.slave_parallel_mode")
	if err != nil || mode == "none" {
		return err
	}
	c.local.Log.Warn("the relay log ends within an event: applying it with slave_parallel_mode=none", "mode_afterwards", mode)
	c.local.Lifts.NoteLifted(func(l *core.Lifted) { l.ParallelMode = mode })
	return c.Exec(ctx, "apply serially", "SET GLOBAL slave_parallel_mode='none'")
}

// restoreParallelMode undoes applySerially. The SQL thread must be stopped.
func (c *session) restoreParallelMode(ctx context.Context) error {
	mode := c.local.Lifts.Lifted().ParallelMode
	if mode == "" {
		return nil
	}
	mode, err := core.Quote(mode)
	if err != nil {
		return err
	}
	if err := c.Exec(ctx, "restore slave_parallel_mode", "SET GLOBAL slave_parallel_mode="+mode); err != nil {
		return err
	}
	c.local.Lifts.NoteLifted(func(l *core.Lifted) { l.ParallelMode = "" })
	return nil
}

// stoppedAtTear reports whether the SQL thread has applied want, and then met the relay log's torn end.
func (c *session) stoppedAtTear(ctx context.Context, want core.GTIDPos) bool {
	if r, err := c.Replica(ctx); err != nil || r.SQLErrno != numRelayLogRead {
		return false
	}
	_, _, applied, err := c.gtids(ctx)
	has, unreadable := core.ParseGTIDPos(applied)
	return err == nil && unreadable == nil && has.Covers(want)
}
