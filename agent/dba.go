package agent

import (
	"context"

	"github.com/zerokeeper/zero/agent/internal/convert"
	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/transport/api"
)

// ServeAccounts lets the keepers show and change the applications' accounts, unless dba has no user. Call ServeAccounts
// before the link to the keepers starts.
func ServeAccounts(a *Agent, db *mysql.Server, dba mysql.DBA) {
	apply := func(ctx context.Context, r api.AccountRequest) (api.AccountAnswer, error) {
		if dba.User == "" {
			return api.AccountAnswer{}, api.Errorf(api.TaskRefused, "the agent of %s manages no accounts, because it has no --dba-user", db.Address())
		}
		if err := refuseWrites(a.siteRole()); err != nil && r.Action != "" {
			return api.AccountAnswer{}, err
		}
		ctx, cancel := context.WithTimeout(ctx, a.cfg.RoleTimeout)
		defer cancel()
		hosts, err := dba.Apply(ctx, db, a.toWrite(a.lease), r)
		return api.AccountAnswer{Hosts: hosts}, convert.Error(err)
	}
	if dba.User != "" && mysql.AccountsOf(db).Strict() {
		a.serveLoginKeys(db)
		a.loops = append(a.loops, func(ctx context.Context) { a.keepLoginProcedures(ctx, db, dba) })
	}
	Answer(a, api.AccountChange, apply, "user", "action")
	Answer(a, api.AccountShow, func(ctx context.Context, r api.AccountRequest) (api.AccountAnswer, error) {
		r.Action = ""
		return apply(ctx, r)
	}, "user")
}
