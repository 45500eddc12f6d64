package mysql_test

import (
	"context"
	"database/sql"
	"fmt"
	"os"
	"strings"

	"github.com/zerokeeper/zero/agent/mysql"
)

// pendingFence (R43): behind a waiting commit, read_only=1 is seen to wait, and a new write gets no further than its lock.
func (g *trio) pendingFence() {
	pending := func(mysql.State) bool {
		pending, err := mysql.FencePending(g.ctx, g.a.Server)
		g.ok(err)
		return pending
	}
	answer := g.waitingCommit(1)
	before := g.state(g.a)
	g.holds(!pending(before), "a fence is pending before its statement")
	fenced, queued := make(chan error, 1), make(chan error, 1)
	go func() { fenced <- g.a.SetReadOnly(g.ctx) }()
	g.until(g.a, "a pending fence", pending)
	go func() { queued <- g.a.root.Exec(g.ctx, "INSERT INTO app.t VALUES (2)") }()
	g.until(g.a, "a write that waits for the fence's lock", func(mysql.State) bool {
		var count int
		g.ok(g.a.root.DB().QueryRowContext(g.ctx, "SELECT COUNT(*) FROM information_schema.PROCESSLIST WHERE INFO LIKE 'INSERT%' AND STATE LIKE 'Waiting for % lock'").Scan(&count))
		return count == 1
	})
	_, err := g.a.Readers(g.ctx)
	g.ok(err)
	g.holds(g.state(g.a).GTIDBinlogPos == before.GTIDBinlogPos && len(answer)+len(fenced) == 0, "something ended without a replica")
	g.ok(g.b.Resume(g.ctx))
	g.ok(<-answer)
	g.ok(<-fenced)
	<-queued // MariaDB's root writes despite read_only
	g.holds(!pending(before), "a fence is pending after its end")
}

// cancelledFence: the agent's and the guard's statements wait behind a write that waits for a row. Each ends only with its own caller,
// and that of a dead agent with the first.
func (g *trio) cancelledFence() {
	await := func(want int, statement string) {
		g.Helper()
		g.until(g.a, statement, func(mysql.State) bool {
			var count int
			g.ok(g.a.root.DB().QueryRowContext(g.ctx, "SELECT COUNT(*) FROM information_schema.PROCESSLIST WHERE INFO LIKE '"+statement+"'").Scan(&count))
			return count == want
		})
	}
	holder, err := g.a.root.DB().BeginTx(g.ctx, nil)
	g.ok(err)
	g.ok(failure(holder.ExecContext(g.ctx, "INSERT INTO app.t VALUES (1)")))
	waiter, fenced := make(chan error, 1), make(chan error, 2)
	go func() { waiter <- g.a.root.Exec(g.ctx, "REPLACE INTO app.t VALUES (1)") }()
	g.until(g.a, "a wait for the row", func(mysql.State) bool {
		var name, waits string
		g.ok(g.a.root.DB().QueryRowContext(g.ctx, "SHOW GLOBAL STATUS LIKE 'Innodb_row_lock_current_waits'").Scan(&name, &waits))
		return waits == "1"
	})
	var cancels []context.CancelFunc
	for i := range 2 {
		ctx, cancel := context.WithCancel(g.ctx)
		cancels = append(cancels, cancel)
		go func() { fenced <- g.a.SetReadOnly(ctx) }()
		await(i+1, "SET GLOBAL %read_only=1%")
	}
	if g.flavor == mysql.MySQL { // MariaDB drops the statement of a client that has gone
		defer g.fenceAsADeadAgent()()
		await(3, "SET GLOBAL %read_only=1%")
	}
	for i, cancel := range cancels {
		cancel()
		g.fails("a cancelled SetReadOnly", <-fenced, mysql.ErrUnknown)
		await(1-i, "SET GLOBAL %read_only=1%")
	}
	g.ok(failure(holder.ExecContext(g.ctx, "INSERT INTO app.t VALUES (2)")))
	g.ok(holder.Commit())
	g.ok(<-waiter)
	g.holds(g.state(g.a).Open(), "the server is read-only")
}

// fenceAsADeadAgent repeats a waiting fence under the id of no process. The result awaits that statement's end.
func (g *trio) fenceAsADeadAgent() (ended func()) {
	var statement string
	g.ok(g.a.root.DB().QueryRowContext(g.ctx, "SELECT INFO FROM information_schema.PROCESSLIST WHERE INFO LIKE 'SET GLOBAL %read_only=1%' LIMIT 1").Scan(&statement))
	statement = strings.Replace(statement, fmt.Sprintf(" %d ", os.Getpid()), " 4194304 ", 1)
	db, err := sql.Open("mysql", "zero_agent:"+password+"@unix("+g.a.root.Socket()+")/")
	g.ok(err)
	answer := make(chan error, 1)
	go func() { answer <- failure(db.ExecContext(g.ctx, statement)) }()
	return func() {
		if err := <-answer; err == nil || !strings.Contains(err.Error(), "1317") {
			g.Errorf("the dead agent's fence ended with %v, want ER_QUERY_INTERRUPTED", err)
		}
		g.ok(db.Close())
	}
}
