package database

import (
	"context"
	"database/sql"

	"github.com/zerokeeper/zero/agent/internal/database/core"
	"github.com/zerokeeper/zero/agent/internal/database/mariadb"
	"github.com/zerokeeper/zero/agent/internal/database/mysql8"
)

// Dialects are those of both flavors.
var Dialects = core.Dialects{core.MariaDB: mariadb.Dialect{}, core.MySQL: mysql8.Dialect{}}

// Server is the local database server, of either flavor. Its fields are private, because mysql.Server would publish them.
type Server struct {
	shared  *core.Server
	mariadb *mariadb.Server
	mysql8  *mysql8.Server
}

// New checks cfg. It does no I/O.
func New(cfg core.Config) (*Server, error) {
	shared, err := core.New(cfg, Dialects)
	if err != nil {
		return nil, err
	}
	return &Server{shared: shared, mariadb: mariadb.New(shared), mysql8: mysql8.New(shared)}, nil
}

// Shared has the operations that are the same on both flavors.
func (s *Server) Shared() *core.Server { return s.shared }

// MariaDB has the operations of that flavor alone.
func (s *Server) MariaDB() *mariadb.Server { return s.mariadb }

// MySQL has the operations of that flavor alone.
func (s *Server) MySQL() *mysql8.Server { return s.mysql8 }

// Greeted returns the operations for the server that last greeted, and MariaDB's if none has. It does no I/O.
func (s *Server) Greeted() Operations {
	if s.shared.Flavor() == core.MySQL {
		return s.mysql8
	}
	return s.mariadb
}

// Greet is Greeted, but first connects through a lane if no server has greeted. The connection stays in the lane, so the
// operation needs no second one.
func (s *Server) Greet(ctx context.Context, lane *sql.DB) (Operations, error) {
	if s.shared.Flavor() == "" {
		c, err := s.shared.Session(ctx, lane)
		if err == nil {
			c.Close()
		} else if s.shared.Flavor() == "" { // a server that greets and refuses the login is the operation's to report
			return nil, err
		}
	}
	return s.Greeted(), nil
}
