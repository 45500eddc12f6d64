package mysql_test

import (
	"database/sql"

	"github.com/zerokeeper/zero/agent/mysql"
)

// idleSessions: an idle session ends, and one with an open transaction goes on.
func (g *trio) idleSessions() {
	connect := func() *sql.Conn {
		conn, err := g.a.root.DB().Conn(g.ctx)
		g.ok(err)
		g.Cleanup(func() { conn.Close() })
		return conn
	}
	idle, open := connect(), connect()
	g.ok(failure(open.ExecContext(g.ctx, "BEGIN")))
	g.ok(failure(open.ExecContext(g.ctx, "INSERT INTO app.t VALUES (1)")))
	var id int
	g.ok(idle.QueryRowContext(g.ctx, "SELECT CONNECTION_ID()").Scan(&id))
	g.until(g.a, "an idle session", func(mysql.State) bool { // the server answers before it lists the session as idle
		var command string
		g.ok(g.a.root.DB().QueryRowContext(g.ctx, "SELECT COMMAND FROM information_schema.PROCESSLIST WHERE ID = ?", id).Scan(&command))
		return command == "Sleep"
	})
	g.ok(g.a.EndIdleSessions(g.ctx))
	g.holds(idle.PingContext(g.ctx) != nil, "the idle session has survived")
	g.ok(failure(open.ExecContext(g.ctx, "COMMIT")))
}
