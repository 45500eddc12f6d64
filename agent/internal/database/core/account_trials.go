package core

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/zerokeeper/zero/transport/wait"
)

// NumTableAccess is ER_TABLEACCESS_DENIED_ERROR.
const NumTableAccess = 1142

// Refusal is why a new login failed, although the server runs.
type Refusal int

// The refusals.
const (
	RefusedNot      Refusal = iota // no refusal, or none that is known
	RefusedSecret                  // the password cannot be read, or cannot be used
	RefusedPassword                // or no such account, or no account for this host
	RefusedLocked
	RefusedExpired
	RefusedBlocked // by max_password_errors
	RefusedLimit   // of the account, or max_user_connections
	RefusedFull    // max_connections
)

var refusals = map[uint16]Refusal{
	NumAccessDenied: RefusedPassword, NumHostForbidden: RefusedPassword, numPluginNotLoaded: RefusedPassword, NumTooManyConns: RefusedFull,
	1698: RefusedPassword, // ER_ACCESS_DENIED_NO_PASSWORD_ERROR
	4151: RefusedLocked,   // ER_ACCOUNT_HAS_BEEN_LOCKED
	1820: RefusedExpired,  // ER_MUST_CHANGE_PASSWORD
	1862: RefusedExpired,  // ER_MUST_CHANGE_PASSWORD_LOGIN
	4150: RefusedBlocked,  // ER_USER_IS_BLOCKED
	3118: RefusedLocked,   // MySQL's ER_ACCOUNT_HAS_BEEN_LOCKED
	3955: RefusedBlocked,  // MySQL's FAILED_LOGIN_ATTEMPTS
	1203: RefusedLimit,    // ER_TOO_MANY_USER_CONNECTIONS
	1226: RefusedLimit,    // ER_USER_LIMIT_REACHED
}

// ErrSecret is the cause of RefusedSecret.
var ErrSecret = errors.New("its password cannot be used")

// RefusalOf classifies an error of TryAgent, TryBackup or TrySource.
func RefusalOf(err error) Refusal {
	switch {
	case errors.Is(err, ErrSecret):
		return RefusedSecret
	case errors.Is(err, ErrTLS):
		return RefusedNot
	}
	return refusals[ErrNumber(err)]
}

// Access is what a new login found. Open sessions cannot tell, because they keep revoked privileges and outlive a password.
type Access struct {
	User       string   // also set with an error
	Host       string   // the pattern of the account that the server chose; empty unless both names can go into SQL and a shell unescaped
	ServerID   string   // of the server that answered
	Lacks      []string // global privileges
	Unreadable []string // tables
}

// Complete reports whether the account has all that it needs.
func (a Access) Complete() bool { return len(a.Lacks)+len(a.Unreadable) == 0 }

// TryOwn is TryLocal with the agent's account. Once lost privileges are back, it replaces the agent's connections.
// Those that were opened meanwhile would lack the privileges for as long as they live.
func (s *Server) TryOwn(ctx context.Context, inspect func(*Session) (Access, error)) (Access, error) {
	a, err := s.TryLocal(ctx, s.Cfg.User, s.Cfg.Password, inspect)
	switch {
	case err != nil:
	case !a.Complete():
		s.underprivileged.Store(true)
	case s.underprivileged.Load():
		err = s.renew(ctx)
		s.underprivileged.Store(err != nil)
	}
	return a, err
}

// TryLocal logs in anew, and lets inspect find what the account lacks.
func (s *Server) TryLocal(ctx context.Context, user string, password func() (string, error), inspect func(*Session) (Access, error)) (Access, error) {
	secret, err := password()
	if err != nil {
		return Access{User: user}, fmt.Errorf("%w: %w", ErrSecret, err)
	}
	connector, err := newConnector(dialConfig{
		address: s.Cfg.Address, socket: s.Cfg.Socket, user: user, password: func() (string, error) { return secret, nil },
		tls: s.Cfg.TLS, timeout: s.Cfg.StatementTimeout, log: s.Cfg.Logger,
	})
	if err != nil {
		return Access{User: user}, err
	}
	db := sql.OpenDB(connector)
	defer db.Close() // nothing was written
	c, err := s.Session(ctx, db)
	if err != nil {
		return Access{User: user}, err
	}
	defer c.Close()
	return inspect(c)
}

// renew returns once every connection that was open has been closed. Sessions are not interrupted.
func (s *Server) renew(ctx context.Context) error {
	for _, lane := range []*sql.DB{s.Work, s.Urgent, s.Last} {
		lane.SetMaxIdleConns(0)
		for lane.Stats().InUse > 0 && wait.Sleep(ctx, time.Millisecond) {
		}
		lane.SetMaxIdleConns(1)
	}
	if err := ctx.Err(); err != nil {
		return fmt.Errorf("a connection that may lack privileges is still in use: %w", err)
	}
	return nil
}

// Account reads which account and which server a login of user has reached, and that server's version.
func (c *Session) Account(ctx context.Context, user string) (a Access, version string, err error) {
	r, err := c.One(ctx, "read the account", "SELECT CURRENT_USER() AS account, @@global.server_id AS id, @@global.version AS version")
	a = Access{User: user, ServerID: r["id"]}
	if host, own := strings.CutPrefix(r["account"], user+"@"); own && UserPattern.MatchString(user) && HostPattern.MatchString(host) {
		a.Host = host
	}
	return a, r["version"], err
}
