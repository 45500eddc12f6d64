package mysql

import (
	"context"
	"testing"

	"github.com/zerokeeper/zero/proxy/mysql/packet"
)

// TestUnseenStateMoves: what a routine has set goes along, when the old server is asked at the move, and when the
// session was idle and that server ends all connections after it was fenced.
func TestUnseenStateMoves(t *testing.T) {
	t.Parallel()
	a, b := servers(t)
	for _, s := range []*mariadb{a, b} {
		s.exec(t, `SET sql_log_bin=0; CREATE OR REPLACE TABLE shop.basket (id INT AUTO_INCREMENT PRIMARY KEY);
			CREATE OR REPLACE PROCEDURE shop.settings() SET SESSION foreign_key_checks=0, time_zone='+03:00', @v='ü', @n=1.50, @none=NULL;
			CREATE OR REPLACE PROCEDURE shop.adds() BEGIN INSERT INTO shop.basket VALUES (NULL),(NULL); SELECT COUNT(*) INTO @n FROM shop.basket; END; SET sql_log_bin=1`)
	}
	const look = "SELECT CONCAT_WS('|', @@foreign_key_checks, @@time_zone, @v, @n, @none IS NULL, DATABASE(), @@autocommit, LAST_INSERT_ID()>0)"
	p := newProxy(t, a.addr)
	for _, idle := range []bool{false, true} {
		for _, routine := range []string{"CALL settings()", "CALL adds()", "EXECUTE IMMEDIATE 'SET @v=5'", "CALL settings() /* and */"} {
			c := raw(t, p.addr, rawCaps&^packet.CapNoSchema) // else no schema may be named, and nothing can be asked
			c.must("SET @n = 7, sql_mode='ANSI_QUOTES'")
			c.must(routine)
			want := c.value(look)
			if idle {
				p.event(t, "switch", a, b)
			} else {
				p.moveTo(t, b.addr)
			}
			if got := c.value(look); got != want {
				t.Errorf("idle %v, %s: the session is %s, was %s", idle, routine, got, want)
			}
			if got := c.value("SELECT @@port"); got != port(b) {
				t.Errorf("on port %s", got)
			}
			p.moveTo(t, a.addr)
		}
	}
}

// TestUnseenStateMovesWithAHeldWrite: a session whose write came just after the hold is not idle, and is asked about too.
func TestUnseenStateMovesWithAHeldWrite(t *testing.T) {
	t.Parallel()
	a, b := servers(t)
	for _, s := range []*mariadb{a, b} {
		s.exec(t, "SET sql_log_bin=0; CREATE OR REPLACE TABLE shop.basket (n INT); CREATE OR REPLACE PROCEDURE shop.assigns() SET @v=5; SET sql_log_bin=1")
	}
	p := newProxy(t, a.addr)
	c := raw(t, p.addr, rawCaps&^packet.CapNoSchema)
	c.must("CALL assigns()")
	p.gate.Hold()
	c.send(packet.ComQuery, []byte("INSERT INTO basket VALUES (@v)")...)
	eventually(t, "held", func() bool { n, _ := p.gate.Held(); return n == 1 })
	a.exec(t, "KILL USER app")
	p.moveTo(t, b.addr)
	if r := c.result(); r.err != nil {
		t.Fatal(r.err)
	}
	if got := b.scalar(t, "SELECT n FROM shop.basket"); got != "5" {
		t.Errorf("the row has %s, want 5", got)
	}
}

// TestLocksThatTheQuestionTakes: the question frees the locks of GET_LOCK, so a session that had some is closed even if
// the switch is rolled back.
func TestLocksThatTheQuestionTakes(t *testing.T) {
	t.Parallel()
	a, _ := servers(t)
	a.exec(t, "SET sql_log_bin=0; CREATE OR REPLACE PROCEDURE shop.locks() DO GET_LOCK('unseen', 1); SET sql_log_bin=1")
	p := newProxy(t, a.addr)
	c := raw(t, p.addr, rawCaps&^packet.CapNoSchema) // else no schema may be named, and nothing can be asked
	c.must("CALL locks()")
	idle := func() bool { idle, _ := p.resting(); return idle }
	eventually(t, "idle", idle) // AskAhead reaches only idle sessions
	p.gate.Hold()
	p.AskAhead(context.Background(), "main")
	eventually(t, "asked", idle) // AskAhead waits only briefly
	p.open(t, a.addr)            // rolled back
	if r := c.query("SELECT 1"); r.err == nil || r.err.Code != packet.CodeConnectionKilled {
		t.Errorf("it goes on without its lock: %+v", r)
	}
}

// TestQuestionsUnderAnySQLMode: the server's default sql_mode changes how the proxy's own questions are read.
func TestQuestionsUnderAnySQLMode(t *testing.T) {
	t.Parallel()
	a, b := servers(t)
	onlyMariaDB(t, "these modes")
	a.exec(t, "CREATE PROCEDURE shop.idles() DO 1")
	for _, mode := range []string{"EMPTY_STRING_IS_NULL", "ANSI,NO_BACKSLASH_ESCAPES,ONLY_FULL_GROUP_BY", "ORACLE"} {
		t.Run(mode, func(t *testing.T) {
			for _, s := range []*mariadb{a, b} {
				s.setGlobal(t, "sql_mode", "'"+mode+"'")
			}
			p := newProxy(t, a.addr)
			c := raw(t, p.addr, rawCaps&^(packet.CapNoSchema|packet.CapIgnoreSpace|packet.CapInteractive))
			c.must("CALL idles()")
			p.moveTo(t, b.addr)
			if got := c.value("SELECT @@port"); got != port(b) {
				t.Errorf("on port %s", got)
			}
		})
	}
}

// TestSessionThatAskAheadMissesAsksItself: a session that becomes idle during a switch reads what a routine has set.
func TestSessionThatAskAheadMissesAsksItself(t *testing.T) {
	t.Parallel()
	a, b := servers(t)
	a.exec(t, "SET sql_log_bin=0; CREATE OR REPLACE PROCEDURE shop.assigns() SET @v=5; SET sql_log_bin=1")
	p := newProxy(t, a.addr)
	c := raw(t, p.addr, poolCaps)
	c.must("CALL assigns()")
	eventually(t, "idle", func() bool { idle, asks := p.resting(); return idle && asks })
	p.gate.ExpectFence(true)
	p.gate.Hold()
	c.send(packet.ComPing) // the proxy answers, so no statement's end asks the server
	if r := c.result(); r.err != nil {
		t.Fatal(r.err)
	}
	eventually(t, "asked", func() bool { idle, asks := p.resting(); return idle && !asks })
	a.exec(t, "KILL USER app")
	p.moveTo(t, b.addr)
	if got := c.value("SELECT @v"); got != "5" {
		t.Errorf("@v is %s, want 5", got)
	}
}
