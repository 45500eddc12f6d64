package mysql

import (
	"strings"
	"testing"

	"github.com/zerokeeper/zero/proxy/mysql/packet"
)

func replayRefusedAsDeadlock(t *testing.T, r *replayRig) {
	r.changeGroup(func(g *Group) { g.RefusalAsDeadlock = true })
	defer r.changeGroup(func(g *Group) { g.RefusalAsDeadlock = false })
	const changes = "BEGIN|" + addOne + "|SELECT UUID()"
	lost := func(script string) *rawClient {
		c := r.client(t, script)
		r.awaitIdle(t)
		r.failover(t)
		return c
	}
	wantDeadlock := func(got rawResult) {
		t.Helper()
		wantNotReplayed(t, got, "has changed")
		if got.err.Code != codeDeadlock || got.err.State != "40001" {
			t.Fatalf("got %v, want a deadlock", got.err)
		}
	}
	wantClosed := func(c *rawClient, text string) {
		t.Helper()
		if e := c.query(text).err; e == nil || e.Code != packet.CodeConnectionKilled {
			t.Fatalf("%s: %v", text, e)
		}
		c.dropped()
	}

	c := lost("SET time_zone='+03:00'|" + changes)
	c.send(packet.ComPing)
	if got := c.result(); got.err != nil || got.ok.Status&packet.StatusInTrans == 0 {
		t.Errorf("a ping hides the transaction: %+v", got)
	}
	wantDeadlock(c.query("COMMIT"))
	if rows := c.must("SHOW WARNINGS").rows; len(rows) != 1 || !strings.Contains(string(rows[0]), "1213") || c.value("SELECT @@time_zone") != "+03:00" {
		t.Errorf("the session has lost its time zone, or its warnings are %q", rows)
	}

	// A client may ignore the error of a SET, so its next statement fails too.
	c = lost(changes)
	wantDeadlock(c.query("SET NAMES latin1"))
	wantDeadlock(c.query(addOne))
	c = lost(changes)
	wantDeadlock(c.query("SAVEPOINT s"))
	wantClosed(c, "BEGIN")
	c = lost(changes)
	c.must("ROLLBACK")
	c.must(firstBalance)
	c = lost(changes)
	c.send(packet.ComResetConnection)
	c.result()
	c.must(firstBalance)

	lost("BEGIN|SELECT UUID() FROM accounts").must("COMMIT")
	wantDeadlock(lost("BEGIN|SELECT UUID() FROM accounts").query(firstBalance))
	wantDeadlock(lost("BEGIN|SELECT UUID() FROM accounts FOR UPDATE").query("COMMIT"))
	wantDeadlock(lost("BEGIN|SELECT UUID() FROM selling").query("COMMIT"))

	for _, script := range []string{"BEGIN|INSERT INTO flat VALUES (1)|SELECT UUID()", "CREATE TEMPORARY TABLE own (a INT)|" + changes, "SET @a=1|" + changes} {
		wantClosed(lost(script), "COMMIT")
	}

	c = r.client(t, changes)
	r.fault.Store(&linkCut{at: addOne})
	wantDeadlock(c.query(addOne))
	r.wantBalance(t, "10")

	// The retry need not repeat the types of its parameters.
	c = r.client(t, changes)
	id, _, _ := c.prepare("UPDATE accounts SET n=n+? WHERE id=1")
	r.awaitIdle(t)
	r.failover(t)
	wantDeadlock(c.execute(id, 0, 0, 1, packet.TypeTiny, 0, 5))
	c.must("BEGIN")
	c.execute(id, 0, 0, 0, 5)
	r.failover(t)
	c.must("COMMIT")
	r.wantBalance(t, "15")
}
