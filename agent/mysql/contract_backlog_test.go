package mysql_test

import (
	"context"
	"fmt"

	"github.com/zerokeeper/zero/jepsen/testkit"
)

// backlog keeps b's applier within each kind of work, by a lock on that replica.
func (g *trio) backlog() {
	const keyless = "app.`lo-gä`"
	g.ok(g.a.root.Exec(g.ctx, "CREATE TABLE "+keyless+" (id INT, word TEXT) PARTITION BY HASH(id) PARTITIONS 2", "INSERT INTO app.t VALUES (1)",
		"CREATE TABLE app.later (id SERIAL, PRIMARY KEY (id))"))
	primary, _ := g.lockScene(g.a).session("DO 0")
	replica, _ := g.lockScene(g.b).session("DO 0")
	shows := func(want string) {
		testkit.Await(g, "the cause", func(context.Context) error {
			got, err := g.b.Backlog(g.ctx)
			if err == nil && got.Cause != want {
				return fmt.Errorf("got %q, want %q", got.Cause, want)
			}
			return err
		})
	}
	const insert, update = "INSERT INTO " + keyless + " VALUES (1, 'secret')", "UPDATE app.t SET id = id + 1"
	for _, threads := range []string{g.b.root.Pick("0", "1"), "4"} {
		setThreads := "SET GLOBAL " + g.b.root.Pick("slave_parallel_threads", "replica_parallel_workers") + " = " + threads
		g.ok(g.b.root.Exec(g.ctx, g.b.root.SQL("STOP SLAVE"), setThreads, g.b.root.SQL("START SLAVE")))
		for _, c := range []struct {
			locked, want string
			statements   []string
		}{
			{keyless, "inserts rows in app.lo-gä", []string{insert}},
			{"app.t", "updates rows in app.t", []string{"BEGIN", insert, update, "COMMIT"}},
			{keyless, "deletes rows in app.lo-gä, which has no primary key", []string{"BEGIN", update, "DELETE FROM " + keyless + " WHERE word = 'secret'", "COMMIT"}},
			{"app.t", "runs UPDATE on app.t", []string{"SET binlog_format = STATEMENT", "/* secret */ " + update, "SET binlog_format = ROW"}},
			{"app.t", "waits for a metadata lock", []string{"ALTER TABLE app.t COMMENT 'secret'"}},
		} {
			g.caughtUp(g.a, g.b)
			shows("")
			g.ok(failure(replica.ExecContext(g.ctx, "BEGIN")))
			g.ok(failure(replica.ExecContext(g.ctx, "SELECT * FROM "+c.locked+" LOCK IN SHARE MODE")))
			for _, statement := range append(c.statements, "INSERT INTO app.later VALUES ()") {
				g.ok(failure(primary.ExecContext(g.ctx, statement)))
			}
			shows("its applier " + c.want)
			g.ok(failure(replica.ExecContext(g.ctx, "ROLLBACK")))
		}
		g.caughtUp(g.a, g.b)
	}

	// No lock holds an ALTER in its copy, so b alone gets rows for a costly one.
	g.ok(g.a.root.Exec(g.ctx, "CREATE TABLE app.costly (id INT PRIMARY KEY)"))
	for _, statement := range []string{"SET binlog_format = STATEMENT",
		fmt.Sprintf("INSERT INTO app.costly SELECT x.id * 100 + y.id FROM app.later x, app.later y WHERE @@port = %d", g.b.root.Port()),
		"ALTER TABLE app.costly ADD digest CHAR(128) AS (SHA2(REPEAT('secret', 1000000 + id), 512)) STORED",
	} {
		g.ok(failure(primary.ExecContext(g.ctx, statement)))
	}
	shows("its applier runs ALTER TABLE on app.costly")
	g.caughtUp(g.a, g.b, g.c)
}
