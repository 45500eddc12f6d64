package core

import (
	"context"
	"database/sql"
	"fmt"

	"github.com/zerokeeper/zero/transport/accounts"
	"github.com/zerokeeper/zero/transport/api"
)

// DBA is the account that manages other accounts, which the agent's own account cannot.
type DBA struct {
	User      string
	Password  func() (string, error)
	Inherited func() (api.AdminLogin, error)
}

// Open logs in outside the lanes, so that the session delays no switch. On MariaDB, read_only does not stop the session.
func (d DBA) Open(ctx context.Context, s *Server) (*Remote, error) {
	r, _, err := d.open(ctx, s)
	return r, err
}

// open also returns the user that has logged in.
func (d DBA) open(ctx context.Context, s *Server) (_ *Remote, user string, _ error) {
	r, refusal := openAs(ctx, s, d.User, d.Password)
	if refusal == nil {
		return r, d.User, nil
	}
	refusal = fmt.Errorf("the agent of %s cannot log in as %s; check its --dba-user and --dba-password-ref: %w", s.Cfg.Address, d.User, refusal)
	if d.Inherited == nil {
		return nil, "", refusal
	}
	login, err := d.Inherited()
	if err == nil && login.User == "" {
		return nil, "", refusal
	}
	if err == nil {
		r, err = openAs(ctx, s, login.User, func() (string, error) { return login.Password, nil })
	}
	if err != nil {
		return nil, "", fmt.Errorf("%w; the group's login fails too: %w", refusal, err)
	}
	return r, login.User, nil
}

func openAs(ctx context.Context, s *Server, user string, password func() (string, error)) (*Remote, error) {
	connector, err := newConnector(dialConfig{
		address: s.Cfg.Address, socket: s.Cfg.Socket, tls: s.Cfg.TLS, user: user, password: password, timeout: s.Cfg.StatementTimeout, log: s.Log,
	})
	if err != nil {
		return nil, err
	}
	db := sql.OpenDB(connector)
	conn, err := db.Conn(ctx)
	if err != nil {
		_ = db.Close() // nothing is open
		return nil, err
	}
	r := &Remote{Session: &Session{Conn: conn, Timeout: s.Cfg.StatementTimeout, local: s}, db: db}
	if _, err := r.Query(ctx, "take the role "+accounts.RepairRole, accounts.SetRepairRole); err != nil && ErrNumber(err) == 0 {
		r.End()
		return nil, err
	}
	return r, nil
}
