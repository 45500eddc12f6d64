package mysql

import (
	"context"
	"errors"

	"github.com/zerokeeper/zero/agent/internal/database/core"
	"github.com/zerokeeper/zero/agent/internal/statefile"
	"github.com/zerokeeper/zero/transport/accounts"
	"github.com/zerokeeper/zero/transport/api"
)

// DBA is an administrator's account, with which an agent manages the applications' accounts.
type DBA struct {
	User     string
	Password func() (string, error) // may return "", as for a login by the socket's user
	// Inherited, if not nil, returns the login to try when that one fails, or the zero value.
	Inherited func() (api.AdminLogin, error)
}

// Apply carries out a request, and returns the hosts of the user's accounts before it. Without an action it only reads.
// A change returns ErrFencedMeanwhile if the server is read-only or may does not hold.
func (d DBA) Apply(ctx context.Context, s *Server, may Permit, r api.AccountRequest) ([]string, error) {
	return core.DBA(d).Apply(ctx, s.shared(), may, r)
}

// InheritedAdmin reads the login that a clone has brought from an agent's data directory. It is zero while the agent's own works.
func InheritedAdmin(agentDir string) (login api.AdminLogin, _ error) {
	_, err := statefile.AdminLogin.In(agentDir).Read(&login)
	return login, err
}

// Try logs in.
func (d DBA) Try(ctx context.Context, s *Server) error {
	admin, err := core.DBA(d).Open(ctx, s.shared())
	if err == nil {
		admin.End()
	}
	return err
}

// AddLoginProcedures creates the missing procedures with which proxies check the logins of the server's accounts, outside the
// binary log. It needs strict accounts, and leaves replaced grant tables alone.
func (d DBA) AddLoginProcedures(ctx context.Context, s *Server, flavor Flavor) error {
	return d.KeepLoginProcedures(ctx, s, flavor, "")
}

// PasswordKey returns the private RSA key of MySQL's caching_sha2_password, in PEM.
func (a Accounts) PasswordKey(ctx context.Context) (string, error) {
	return a.s.shared().PasswordKey(ctx)
}

// KeepLoginProcedures is AddLoginProcedures for procedures that ask for a key.
func (d DBA) KeepLoginProcedures(ctx context.Context, s *Server, flavor Flavor, key accounts.CheckKey) error {
	statements, err := s.shared().MissingLoginProcedures(ctx, flavor, key)
	if err != nil || len(statements) == 0 {
		return err
	}
	if replaced, err := AccountsOf(s).Replaced(ctx); err != nil || replaced {
		return err
	}
	if flavor == MySQL {
		return core.DBA(d).AddLoginProcedures(ctx, s.shared(), s.mysql8(), statements)
	}
	return core.DBA(d).AddLoginProcedures(ctx, s.shared(), s.mariadb(), statements)
}

// SetPasswords makes zero's accounts accept the order's passwords, on a primary or a replica, and outside the binary log.
// The passwords in use stay valid unless the step is api.PasswordsDiscard. api.PasswordsCheck changes nothing.
func (d DBA) SetPasswords(ctx context.Context, s *Server, order api.PasswordOrder) error {
	if d.User == "" {
		return errors.New("its agent changes no accounts, because it has no --dba-user")
	}
	if replaced, err := AccountsOf(s).Replaced(ctx); err == nil && replaced { // a change would hide that from the rehearsal
		return errors.New("its grant tables were replaced: run `zeroctl repair accounts` first")
	}
	return core.DBA(d).SetPasswords(ctx, s.shared(), order, s.mariadb(), s.mysql8())
}

// SetOwnLimits exempts the accounts of users, and that of the other site, from a global max_user_connections. It works on a primary
// or a replica, outside the binary log, and leaves replaced grant tables alone. If there is anything to change, within must run it.
func (d DBA) SetOwnLimits(ctx context.Context, s *Server, users []string, within func(context.Context, func() error) error) error {
	if limited, err := s.shared().UnderGlobalLimit(ctx, users); !limited {
		return err
	}
	replaced, err := AccountsOf(s).Replaced(ctx)
	if replaced || err != nil && RefusalOf(err) != RefusedLimit {
		return err
	}
	return within(ctx, func() error { return core.DBA(d).SetOwnLimits(ctx, s.shared(), users, s.mariadb(), s.mysql8()) })
}
