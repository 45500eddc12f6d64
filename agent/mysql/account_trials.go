package mysql

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/zerokeeper/zero/transport/wait"
)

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
	errAccessDenied: RefusedPassword, errHostForbidden: RefusedPassword, errTooManyConns: RefusedFull,
	1698: RefusedPassword, // ER_ACCESS_DENIED_NO_PASSWORD_ERROR
	4151: RefusedLocked,   // ER_ACCOUNT_HAS_BEEN_LOCKED
	1820: RefusedExpired,  // ER_MUST_CHANGE_PASSWORD
	1862: RefusedExpired,  // ER_MUST_CHANGE_PASSWORD_LOGIN
	4150: RefusedBlocked,  // ER_USER_IS_BLOCKED
	1203: RefusedLimit,    // ER_TOO_MANY_USER_CONNECTIONS
	1226: RefusedLimit,    // ER_USER_LIMIT_REACHED
}

var errSecret = errors.New("its password cannot be used")

// RefusalOf classifies an error of TryAgent, TryBackup or TrySource.
func RefusalOf(err error) Refusal {
	switch {
	case errors.Is(err, errSecret):
		return RefusedSecret
	case errors.Is(err, ErrTLS):
		return RefusedNot
	}
	return refusals[errNumber(err)]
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

// TryAgent logs in anew as the agent and its guard do. Once lost privileges are back, it replaces the agent's connections.
// Those that were opened meanwhile would lack the privileges for as long as they live.
func (s *Server) TryAgent(ctx context.Context) (Access, error) {
	needed := agentGrants
	if s.cfg.ManageEvents {
		needed = slices.Concat(needed, eventGrants)
	}
	a, err := s.tryLocal(ctx, s.cfg.User, s.cfg.Password, needed, agentTables)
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

// TryBackup logs in as mariadb-backup would.
func (s *Server) TryBackup(ctx context.Context, user string, password func() (string, error)) (Access, error) {
	return s.tryLocal(ctx, user, password, backupGrants, nil)
}

func (s *Server) tryLocal(ctx context.Context, user string, password func() (string, error), needed, tables []string) (Access, error) {
	secret, err := password()
	if err != nil {
		return Access{User: user}, fmt.Errorf("%w: %w", errSecret, err)
	}
	connector, err := newConnector(dialConfig{
		address: s.cfg.Address, socket: s.cfg.Socket, user: user, password: func() (string, error) { return secret, nil },
		tls: s.cfg.TLS, timeout: s.cfg.StatementTimeout, log: s.cfg.Logger,
	})
	if err != nil {
		return Access{User: user}, err
	}
	db := sql.OpenDB(connector)
	defer db.Close() // nothing was written
	c, err := s.session(ctx, db)
	if err != nil {
		return Access{User: user}, err
	}
	defer c.close()
	return c.access(ctx, user, needed, tables)
}

// TrySource logs in to another server as replication would, with its TLS. It requests no binary log, because the
// server would take that for a replica.
func (s *Server) TrySource(ctx context.Context, src Source) (Access, error) {
	a := Access{User: s.cfg.ReplicationUser}
	if _, err := s.sourceOptions(src); err != nil { // reads the password, and checks that CHANGE MASTER takes it
		return a, fmt.Errorf("%w: %w", errSecret, err)
	}
	c, err := s.dialSource(ctx, src.Host, src.Port)
	if err != nil {
		return a, err
	}
	defer c.end()
	return c.access(ctx, a.User, []string{"REPLICATION SLAVE"}, nil)
}

func (c *session) access(ctx context.Context, user string, needed, tables []string) (Access, error) {
	a := Access{User: user}
	r, err := c.one(ctx, "read the account", "SELECT CURRENT_USER() AS account, @@global.server_id AS id, @@global.version AS version")
	if err != nil {
		return a, err
	}
	a.ServerID = r["id"]
	if host, own := strings.CutPrefix(r["account"], user+"@"); own && userPattern.MatchString(user) && hostPattern.MatchString(host) {
		a.Host = host
	}
	v, err := ParseVersion(r["version"])
	if err != nil {
		return a, err
	}
	if a.Lacks, err = c.lacks(ctx, v, needed); err != nil {
		return a, err
	}
	a.Unreadable, err = c.unreadable(ctx, tables)
	return a, err
}

// renew returns once every connection that was open has been closed. Sessions are not interrupted.
func (s *Server) renew(ctx context.Context) error {
	for _, lane := range []*sql.DB{s.work, s.urgent, s.last} {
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
