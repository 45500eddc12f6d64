package core

import (
	"context"
	"database/sql"
	"errors"
	"fmt"

	"github.com/go-sql-driver/mysql"

	"github.com/zerokeeper/zero/transport/host"
)

// Plain shortens a connection error for an operator, to the fault of TLS, the server's message or the unresolved name.
func Plain(err error) string {
	if cause, ok := errors.AsType[*tlsError](err); ok {
		return cause.Error()
	}
	if said, ok := errors.AsType[*mysql.MySQLError](err); ok {
		if said.Number == NumHostBlocked {
			return host.Blocked
		}
		return said.Error()
	}
	if text := host.Unresolved(err); text != "" {
		return text
	}
	return err.Error()
}

// Reach logs in to another server as replication would, and returns its server_id. It fails as replication would: on an
// unresolved name, a blocked host, a refused account or TLS.
func (s *Server) Reach(ctx context.Context, src Source) (serverID string, err error) {
	c, err := s.DialSource(ctx, src.Host, src.Port)
	if err != nil {
		return "", refusedLogin(err)
	}
	defer c.End()
	return c.Value(ctx, "read server_id", "SELECT @@global.server_id")
}

// Login tests a new login with the agent's account. Open connections survive a password change, so they hide a wrong
// password until a restart.
func (s *Server) Login(ctx context.Context) error {
	db := sql.OpenDB(s.connector)
	c, err := s.Session(ctx, db)
	if err != nil {
		return errors.Join(refusedLogin(err), db.Close())
	}
	c.Close()
	if err := db.Close(); err != nil {
		return fmt.Errorf("close a connection that was only tried: %w", err)
	}
	return nil
}

// refusedLogin makes an error match ErrLogin if the server refused the account, or the host.
func refusedLogin(err error) error {
	if errors.Is(err, ErrTLS) {
		return err
	}
	switch ErrNumber(err) {
	case NumAccessDenied, NumHostForbidden, NumHostBlocked, numPluginNotLoaded:
		return fmt.Errorf("%w: %w", ErrLogin, err)
	}
	return err
}
