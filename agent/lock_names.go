package agent

import (
	"context"
	"time"

	"github.com/zerokeeper/zero/agent/internal/database"
	"github.com/zerokeeper/zero/agent/internal/database/core"
	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/transport/wait"
)

// retireLockPlugin ends the use of MariaDB's metadata_lock_info, which shows every account the others' lock names. Only a start
// of the server can turn its replacement on, or load the plugin again from a clone's or a restore's mysql.plugin.
func (a *Agent) retireLockPlugin(ctx context.Context, db *mysql.Server, dba mysql.DBA) {
	server := (*database.Server)(db).MariaDB()
	retire := func(ctx context.Context) error {
		if due, err := server.LockPluginDue(ctx); !due {
			return err
		}
		if replaced, err := mysql.AccountsOf(db).Replaced(ctx); err != nil || replaced { // a GRANT would activate a dump's rows
			return err
		}
		return a.ownAccounts.Change(ctx, func() error { return server.RetireLockPlugin(ctx, core.DBA(dba)) })
	}
	retry := wait.Backoff{Min: time.Second, Max: time.Hour}
	var done int64 // the start of the last process that needs nothing more
	for pause := retry.Min; wait.Sleep(ctx, pause); {
		now := a.server.Status()
		pause = retry.Min
		if s := now.State; !s.Reachable || s.Flavor != mysql.MariaDB || s.Started == done || now.Clone.Suspended || a.Switching() {
			continue
		}
		limited, cancel := context.WithTimeout(ctx, a.cfg.RoleTimeout)
		err := retire(limited)
		cancel()
		if err == nil {
			done = now.State.Started
			retry.Reset()
			continue
		}
		if pause = retry.Next(); pause > time.Minute && ctx.Err() == nil {
			a.log.Warn("cannot replace the plugin metadata_lock_info, which shows lock names to every account", "error", err)
		}
	}
}
