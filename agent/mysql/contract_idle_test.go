package mysql_test

import "database/sql"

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
	g.ok(g.a.EndIdleSessions(g.ctx))
	g.holds(idle.PingContext(g.ctx) != nil, "the idle session has survived")
	g.ok(failure(open.ExecContext(g.ctx, "COMMIT")))
}
