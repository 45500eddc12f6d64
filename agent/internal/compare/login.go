package compare

import (
	"context"
	"database/sql"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/grants"
)

// Logins opens sessions. mysql.Accounts implements it.
type Logins interface {
	// DialVerify logs in to a server of the group as mysql.VerifyUser.
	DialVerify(ctx context.Context, address string) (conn *sql.Conn, end func(), err error)
	// DialAgent logs in to the agent's server with the agent's account.
	DialAgent(ctx context.Context) (conn *sql.Conn, end func(), err error)
	Flavor() mysql.Flavor
}

// open logs in, and makes sure that the account sees everything. Every error is an obstacle.
func (s *server) open(ctx context.Context, logins Logins) (err error) {
	if s.conn, s.end, err = logins.DialVerify(ctx, s.address); err == nil {
		err = s.prepare(ctx)
	}
	var rows [][]string
	if err == nil {
		rows, err = s.rows(ctx, "SHOW GRANTS")
	}
	held := grants.Read(slices.Concat(rows...)...)
	var fault string
	switch lacks := slices.DeleteFunc(slices.Clone(mysql.VerifyGrants(logins.Flavor())), held.Everywhere); {
	case isOneOf(err, refused):
		fault = "is missing or locked, or the group's agents have different passwords (" + reason(err) + ")"
	case err != nil:
		return &obstacle{Server: s.address, Kind: api.ObstacleUnreachable, Reason: reason(err)}
	case len(lacks) > 0:
		fault = "lacks " + strings.Join(lacks, ", ") + " on some databases"
	default:
		return nil
	}
	command := "zeroagent init --print-sql --only-verify-account"
	if logins.Flavor() == mysql.MySQL {
		command += " --flavor mysql | mysql"
	} else {
		command += " | mariadb"
	}
	return &obstacle{Server: s.address, Kind: api.ObstacleAccount,
		Reason: fmt.Sprintf("the account %s %s. Run as root on the host of %s: %s", mysql.VerifyUser, fault, s.address, command)}
}

// close ends the session. A server does not notice that during a statement, which would keep its metadata lock. So close kills it.
func (s *server) close(ctx context.Context, logins Logins) {
	if s.end == nil {
		return
	}
	s.end()
	s.end = nil
	if !s.abandoned || s.thread == "" {
		return
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), 2*time.Second)
	defer cancel()
	if conn, end, err := logins.DialVerify(ctx, s.address); err == nil {
		_, _ = conn.ExecContext(ctx, "KILL "+s.thread) // it may be gone, and statementLimit ends it anyway
		end()
	}
}
