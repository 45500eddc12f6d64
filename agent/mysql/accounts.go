package mysql

import (
	"context"
	"sync/atomic"
)

// Accounts are the operations on a server that depend on Config.StrictAccounts.
type Accounts struct{ s *Server }

// AccountsOf does no I/O.
func AccountsOf(s *Server) Accounts { return Accounts{s} }

// AdminUsers returns Config.AdminUsers.
func (a Accounts) AdminUsers() []string { return a.s.shared().Cfg.AdminUsers }

// Strict returns Config.StrictAccounts.
func (a Accounts) Strict() bool { return a.s.shared().Cfg.StrictAccounts }

// CloneLogin returns the account with which a clone logs in to a MySQL donor of its group.
func (a Accounts) CloneLogin() (user string, password func() (string, error)) {
	return a.s.shared().CloneLogin()
}

// TryDonor logs in to another MySQL server as a clone would.
func (a Accounts) TryDonor(ctx context.Context, src Source) (Access, error) {
	return a.s.mysql8().TryDonor(ctx, src)
}

// UnevenUsers returns, sorted, the users with several accounts whose privileges differ.
func (a Accounts) UnevenUsers(ctx context.Context) ([]string, error) {
	return a.s.shared().UnevenUsers(ctx)
}

// Replaced reports whether the grant tables lack the account or the password with which the agent logs in. The server then
// refuses the agent after its next FLUSH PRIVILEGES or restart.
func (a Accounts) Replaced(ctx context.Context) (bool, error) {
	if _, err := a.s.flavor(ctx); err != nil {
		return false, err
	}
	if a.s.Flavor() == MySQL {
		return a.s.mysql8().AccountsReplaced(ctx)
	}
	return a.s.mariadb().AccountsReplaced(ctx)
}

// StaleSourceLogin returns the flag with which Follow stores the replication password again, even on a running replica.
// Follow clears it once the replica has connected.
func (a Accounts) StaleSourceLogin() *atomic.Bool { return &a.s.shared().StaleLogin }
