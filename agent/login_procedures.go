package agent

import (
	"context"
	"slices"
	"time"

	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/wait"
)

const (
	proceduresLook  = 500 * time.Millisecond // between two looks at the grant
	proceduresEvery = 10 * time.Second       // between two looks at the server
)

// keepLoginProcedures gives the server of a group with server_accounts the procedures that the proxies call. An earlier
// release has not made them, and a restore may take them away. The proxies report a server that lacks them.
func (a *Agent) keepLoginProcedures(ctx context.Context, db *mysql.Server, dba mysql.DBA) {
	var looked wait.Window
	failing := false
	for wait.Tick(ctx, proceduresLook) {
		wanted := slices.ContainsFunc(a.contact.Grants(), func(g api.Grant) bool { return g.ServerAccounts })
		state := a.server.State()
		if !wanted || !state.Reachable || !looked.Allow(time.Now(), 1, proceduresEvery) {
			continue
		}
		limited, cancel := context.WithTimeout(ctx, a.cfg.RoleTimeout)
		err := dba.AddLoginProcedures(limited, db, state.Flavor)
		cancel()
		if err != nil && !failing && ctx.Err() == nil {
			a.log.Warn("cannot make sure that the server has the procedures with which proxies check logins", "error", err)
		}
		failing = err != nil
	}
}
