package agent

import (
	"context"
	"time"

	"github.com/zerokeeper/zero/agent/internal/database"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/wait"
)

// watchLocks makes the heartbeats name the sessions that others wait for.
func (a *Agent) watchLocks(db *database.Server) {
	look := func(ctx context.Context) ([]api.LockHolder, error) { return db.Greeted().LockHolders(ctx) }
	a.loops = append(a.loops, func(ctx context.Context) { a.locks.Watch(ctx, a.serverAnswers, look, a.log) })
}

func (a *Agent) serverAnswers() bool {
	now := a.server.Status()
	return now.State.Reachable && !now.Dead && !now.Unsupported && !now.Clone.Suspended
}

const (
	// orphanLook is the pause between two looks for the sessions of lost proxies.
	orphanLook = 500 * time.Millisecond
	// orphanFailures is how many looks in a row fail before the log says so.
	orphanFailures = 60
)

// watchOrphans ends the sessions that a proxy's lost host has left on the server.
func (a *Agent) watchOrphans(db *database.Server) {
	a.loops = append(a.loops, func(ctx context.Context) {
		for failures := 0; wait.Tick(ctx, orphanLook); {
			if !a.serverAnswers() {
				continue
			}
			failures++
			switch err := db.Greeted().EndOrphans(ctx); {
			case err == nil:
				failures = 0
			case failures == orphanFailures:
				a.log.Warn("cannot end the sessions of lost proxies", "error", err)
			}
		}
	})
}

// blockadeLook is the pause between two looks at a lagging applier's locks, and the lag at which they begin.
const blockadeLook = time.Second

// watchReports keeps a report that has come through a proxy from holding up the applier for long.
func (a *Agent) watchReports(db *database.Server) {
	a.loops = append(a.loops, func(ctx context.Context) {
		var since time.Time
		for wait.Tick(ctx, blockadeLook) {
			if !a.serverAnswers() || a.server.State().Replication.Behind() <= blockadeLook {
				since = time.Time{}
				continue
			}
			var err error
			if since, err = db.Greeted().EndLongBlockade(ctx, since); err != nil {
				a.log.Debug("cannot look whether a report holds up the applier", "error", err)
			}
		}
	})
}
