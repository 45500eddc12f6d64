package agent

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/zerokeeper/zero/agent/internal/convert"
	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/transport/accounts"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/wait"
)

const (
	proceduresLook  = 500 * time.Millisecond // between two looks at the grant
	proceduresEvery = 10 * time.Second       // between two looks at the server

	// proceduresFailures is how many looks in a row fail before the log says so. A replica refuses one while its applier is busy.
	proceduresFailures = 3
)

// keepLoginProcedures gives the server of a group with server_accounts the procedures that the proxies call. An earlier
// release has not made them, and a restore may take them away. The proxies report a server that lacks them.
func (a *Agent) keepLoginProcedures(ctx context.Context, db *mysql.Server, dba mysql.DBA) {
	var looked wait.Window
	var started int64 // of the server, whose new data may have another site's procedures
	var given accounts.CheckKey
	failures := 0
	for wait.Tick(ctx, proceduresLook) {
		wanted := slices.ContainsFunc(a.contact.Grants(), func(g api.Grant) bool { return g.ServerAccounts })
		keyed := slices.ContainsFunc(a.contact.Grants(), func(g api.Grant) bool { return g.CheckKey })
		state, key := a.server.State(), *a.checkKey.Load()
		if !keyed {
			key = ""
		}
		away := !state.Reachable || a.server.Status().Clone.Suspended
		if !wanted || away || keyed && key == "" {
			continue
		}
		if !looked.Allow(time.Now(), 1, proceduresEvery) && state.Started == started && key == given {
			continue
		}
		started, given = state.Started, key
		limited, cancel := context.WithTimeout(ctx, a.cfg.RoleTimeout)
		err := dba.KeepLoginProcedures(limited, db, state.Flavor, key)
		cancel()
		failures++
		switch {
		case err == nil:
			failures = 0
		case failures == proceduresFailures && ctx.Err() == nil:
			a.log.Warn("cannot make sure that the server has the procedures with which proxies check logins", "error", err)
		}
	}
}

// serveLoginKeys takes the group's check key, which the agent keeps only in memory, and gives out the server's RSA key.
func (a *Agent) serveLoginKeys(db *mysql.Server) {
	a.checkKey.Store(new(accounts.CheckKey))
	Answer(a, api.ShareLoginKeys, func(ctx context.Context, keys api.LoginKeys) (answer api.LoginKeys, err error) {
		if keys.Check != "" {
			a.checkKey.Store(new(accounts.CheckKey(keys.Check)))
			a.contact.Hurry()
		}
		if keys.WantPassword {
			answer.Password, err = mysql.AccountsOf(db).PasswordKey(ctx)
		}
		return answer, convert.Error(err)
	})
}

// checkKeyID is api.AgentHeartbeatRequest.CheckKeyID.
func (a *Agent) checkKeyID() string {
	if key := a.checkKey.Load(); key != nil {
		return cmp.Or(key.ID(), "none")
	}
	return ""
}
