package agent

import (
	"context"

	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/transport/api"
)

// watchLocks makes the heartbeats name the sessions that others wait for.
func (a *Agent) watchLocks(db *mysql.Server) {
	answers := func() bool {
		now := a.server.Status()
		return now.State.Reachable && !now.Dead && !now.Unsupported && !now.Clone.Suspended
	}
	look := func(ctx context.Context) ([]api.LockHolder, error) { return mysql.LockHolders(ctx, db) }
	a.loops = append(a.loops, func(ctx context.Context) { a.locks.Watch(ctx, answers, look, a.log) })
}
