package agent

import (
	"context"
	"time"

	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/transport/wait"
)

const limitsEvery = 5 * time.Second

// keepOwnLimits exempts zero's accounts from a global max_user_connections. Those of an earlier release are subject to it, and a
// restore may bring them back. It also tries a server that refuses the agent, because that limit may be the cause.
func (a *Agent) keepOwnLimits(ctx context.Context, db *mysql.Server, dba mysql.DBA, users []string) {
	warned := false
	for wait.Tick(ctx, limitsEvery) {
		if now := a.server.Status(); now.Dead || now.Clone.Suspended || a.Switching() {
			continue
		}
		limited, cancel := context.WithTimeout(ctx, a.cfg.RoleTimeout)
		err := dba.SetOwnLimits(limited, db, users, a.ownAccounts.Change)
		cancel()
		failing := err != nil && ctx.Err() == nil && a.server.State().Reachable
		if failing && !warned {
			a.log.Warn("cannot make sure that max_user_connections spares zero's accounts", "error", err)
		}
		warned = failing
	}
}
