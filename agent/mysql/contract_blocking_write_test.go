package mysql_test

import "github.com/zerokeeper/zero/agent/mysql"

// blockingWrite (R12d): EndWrites lets a pending read_only=1 succeed. It spares idle transactions, and on a lossless MariaDB
// server does nothing beside one.
func (g *trio) blockingWrite() {
	count := func(query string) (n int) {
		g.ok(g.a.root.DB().QueryRowContext(g.ctx, query).Scan(&n))
		return n
	}
	sleeps := func(mysql.State) bool {
		return count("SELECT COUNT(*) FROM information_schema.PROCESSLIST WHERE STATE = 'User sleep' AND COMMAND = 'Query'") == 1
	}
	neighbour, err := g.a.root.DB().BeginTx(g.ctx, nil)
	g.ok(err)
	g.ok(failure(neighbour.ExecContext(g.ctx, "INSERT INTO app.t VALUES (1)")))
	written, fenced := make(chan error, 1), make(chan error, 1)
	go func() { written <- g.a.root.Exec(g.ctx, "/* batch */ INSERT INTO app.t VALUES (2 + SLEEP(600))") }()
	g.until(g.a, "a running write", sleeps)
	g.ok(mysql.EndWrites(g.ctx, g.a.Server, false))
	g.holds(sleeps(mysql.State{}), "a write was ended although no fence waits for it")

	go func() { fenced <- g.a.SetReadOnly(g.ctx) }()
	state := g.until(g.a, "a pending fence", func(mysql.State) bool {
		pending, err := mysql.FencePending(g.ctx, g.a.Server)
		g.ok(err)
		return pending
	})
	g.ok(mysql.EndWrites(g.ctx, g.a.Server, true))
	if state.Flavor == mysql.MariaDB {
		g.holds(sleeps(state), "a write was ended beside a transaction that may join its commit")
		g.ok(mysql.EndWrites(g.ctx, g.a.Server, false))
	}
	g.holds(<-written != nil, "the ended write got an OK")
	g.ok(<-fenced)
	g.ok(neighbour.Rollback())
	g.has(g.a, "")
}
