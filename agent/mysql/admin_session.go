package mysql

import (
	"context"
	"database/sql"
	"errors"
	"strings"

	"github.com/zerokeeper/zero/agent/internal/database/core"
)

// AdminSession is a lasting session of the administrator. It writes no binary log, so a fence spares it.
type AdminSession struct {
	Conn       *sql.Conn
	User, Host string // of its account
	Flavor     Flavor
	Version    Version

	s      *Server
	remote *core.Remote
}

// Keep opens the server's one AdminSession. It does not need the agent's own account.
func (d DBA) Keep(ctx context.Context, s *Server) (*AdminSession, error) {
	remote, err := core.DBA(d).Open(ctx, s.shared())
	if err != nil {
		return nil, err
	}
	a := &AdminSession{Conn: remote.Conn, Flavor: MySQL, s: s, remote: remote}
	if err := a.prepare(ctx); err != nil {
		remote.End()
		return nil, err
	}
	return a, nil
}

func (a *AdminSession) prepare(ctx context.Context) error {
	const what = "prepare the administrator's session"
	if err := a.remote.Exec(ctx, what, "SET SESSION sql_log_bin=0, lock_wait_timeout=1, innodb_lock_wait_timeout=1, time_zone='+00:00'"); err != nil {
		return err
	}
	self, err := a.remote.One(ctx, what, "SELECT CURRENT_USER() AS account, CONNECTION_ID() AS id, VERSION() AS version /*M! , 1 AS mariadb */")
	if err != nil {
		return err
	}
	if at := strings.LastIndexByte(self["account"], '@'); at >= 0 {
		a.User, a.Host = self["account"][:at], self["account"][at+1:]
	}
	if self.On("mariadb") {
		a.Flavor = MariaDB
	}
	if a.Version, err = ParseVersion(self["version"]); err == nil {
		a.s.shared().AdminSession.Store(self.Uint("id"))
	}
	return err
}

// End closes the session.
func (a *AdminSession) End() {
	a.s.shared().AdminSession.Store(0)
	a.remote.End()
}

// Write runs statements as one operation, also on a read-only server. Errors carry the label what, and no statement.
func (a *AdminSession) Write(ctx context.Context, what string, statements []string) error {
	end, err := a.s.shared().Begin(ctx, "change of zero's accounts")
	if err != nil {
		return err
	}
	defer end()
	var flavor core.PasswordFlavor = a.s.mariadb()
	if a.Flavor == MySQL {
		flavor = a.s.mysql8()
	}
	ctx = context.WithoutCancel(ctx) // each statement has its timeout, and a lifted fence must return
	return flavor.Unfenced(ctx, a.remote.Session, func() error {
		for _, statement := range statements {
			if err := a.remote.Exec(ctx, what, statement); err != nil {
				return errors.Join(err, a.remote.Exec(ctx, what, "ROLLBACK"))
			}
		}
		return nil
	})
}
