package mysql

import (
	"context"
	"database/sql"

	"github.com/zerokeeper/zero/agent/internal/database/core"
	"github.com/zerokeeper/zero/agent/internal/database/mariadb"
	"github.com/zerokeeper/zero/agent/internal/database/mysql8"
)

// VerifyUser is the account with which agents compare the servers of their group. Its password is derived from the agent's.
const VerifyUser = core.VerifyUser

// VerifyGrants returns the global privileges of VerifyUser.
func VerifyGrants(f Flavor) []string { return core.VerifyGrants(f) }

// VerifySQL returns the part of a strict InitSQL that creates VerifyUser, as a script of its own.
func VerifySQL(p InitParams) (string, error) {
	p = core.InitDefaults(p)
	if err := core.ValidateInit(p); err != nil {
		return "", err
	}
	return render(p, mariadb.VerifySQL, mysql8.VerifySQL)
}

// Flavor returns that of the agent's server.
func (a Accounts) Flavor() Flavor { return a.s.shared().Flavor() }

// DialVerify logs in to a server of the group as VerifyUser. end closes the connection, and may be called again.
func (a Accounts) DialVerify(ctx context.Context, address string) (conn *sql.Conn, end func(), err error) {
	return core.DialVerify(ctx, a.s.shared(), address)
}

// DialAgent opens a further connection to the agent's server, with the agent's account.
func (a Accounts) DialAgent(ctx context.Context) (conn *sql.Conn, end func(), err error) {
	return core.DialOwn(ctx, a.s.shared(), a.s.shared().Cfg.User, a.s.shared().Cfg.Password)
}

// EachStart visits the server's starts that its newest binary logs show, the last one first, until visit returns false.
// started is in unix seconds. before has the paths of the earlier logs, and crashed means that the last of them has no Stop
// event. visit must be quick, because it holds one of the agent's sessions.
func EachStart(ctx context.Context, s *Server, visit func(started int64, crashed bool, before []string) bool) error {
	return core.EachStart(ctx, s.shared(), visit)
}
