package mysql

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/zerokeeper/zero/proxy/mysql/internal/backend"
	"github.com/zerokeeper/zero/proxy/mysql/internal/state"
	"github.com/zerokeeper/zero/proxy/mysql/packet"
)

// initsProcedure returns the procedure that zeroagent init installs. This layer may not import the agent's.
func initsProcedure(t *testing.T) string {
	t.Helper()
	source, err := os.ReadFile("../../agent/internal/database/core/init_checks.go")
	if err != nil {
		t.Fatal(err)
	}
	_, text, _ := strings.Cut(string(source), "tablesProcedure = `")
	text, _, found := strings.Cut(text, "`")
	if !found {
		t.Fatal("the file has no procedure")
	}
	return "CREATE PROCEDURE zero_checks.temporary_tables() SQL SECURITY DEFINER " + text
}

func TestMySQLDroppedTemporaryTables(t *testing.T) { TestDroppedTemporaryTables(t) }

// TestDroppedTemporaryTables: a session moves only if it has no temporary table. Its account cannot read the routines.
func TestDroppedTemporaryTables(t *testing.T) {
	t.Parallel()
	a, b := servers(t)
	const create, drop = "CREATE TEMPORARY TABLE w (n INT)", "DROP TEMPORARY TABLE IF EXISTS w"
	for _, s := range []*mariadb{a, b} {
		s.exec(t, "CREATE USER plain IDENTIFIED BY 'app-password'; GRANT ALL ON shop.* TO plain; SET GLOBAL binlog_format='ROW'; CREATE DATABASE zero_checks")
		s.exec(t, initsProcedure(t))
		for name, body := range map[string]string{
			"scratch": create + "; " + drop, "leaves": drop + "; " + create, "drops": drop, "idles": "DO 1", "renames": "ALTER TABLE w RENAME v",
			"swallows": "DECLARE CONTINUE HANDLER FOR SQLEXCEPTION BEGIN END; " + create + "; DROP TEMPORARY TABLE missing",
		} {
			s.exec(t, fmt.Sprintf("CREATE PROCEDURE shop.%s() BEGIN %s; END", name, body))
		}
	}
	cases := []struct {
		script      string
		alone, gone bool // the session moves without the procedure, and with it
	}{
		{"CALL scratch()", false, true},
		{"SET autocommit=0|CALL scratch()|COMMIT|hold|CALL scratch()|COMMIT", false, true},
		{create + "|CALL drops()", false, true},
		{"CALL leaves()|hold|CALL drops()", false, true},
		{"CALL leaves()|hold|" + drop, false, true},
		{create + "|" + drop + "|CALL idles()", true, true},
		{"CALL leaves()", false, false},
		{"CALL swallows()", false, false},
		{"CALL scratch()|hold|CALL leaves()", false, false},
		{create + "|" + drop + "|CALL leaves()", false, false},
		{create + "|CALL renames()|" + drop, false, false},
		{a.proc.Pick("/*!999999 ", "/*!99999 ") + create + " */|" + drop + "|CALL leaves()", false, false},
	}
	play := func(t *testing.T, script string, moves bool) {
		p := newProxy(t, a.addr)
		p.dir.addUser(User{Name: plainUser, Password: testPassword, HostGroup: "main"})
		c, _ := logInWith(t, p.addr, func(l *backend.Login) { l.Database = "shop" })
		c.play(strings.Split(script, "|"), func(string) {
			before := a.scalar(t, a.proc.Pick("SELECT @@gtid_binlog_pos", "SELECT @@gtid_executed"))
			p.askHeld(t)
			p.rollBack(t)
			if after := a.scalar(t, a.proc.Pick("SELECT @@gtid_binlog_pos", "SELECT @@gtid_executed")); after != before {
				t.Errorf("the question has moved the binary log from %s to %s", before, after)
			}
		})
		a.exec(t, a.proc.Pick("SET GLOBAL read_only=1", "SET GLOBAL super_read_only=1"))
		defer a.exec(t, "SET GLOBAL read_only=0")
		p.moveTo(t, b.addr)
		r := c.query("SELECT CONCAT_WS(' ',@@binlog_format,@@port)")
		switch {
		case !moves && (r.err == nil || r.err.Code != packet.CodeConnectionKilled || !strings.Contains(r.err.Message, "temporary tables")):
			t.Errorf("got %q, %v; want error 1927 for temporary tables", r.rows, r.err)
		case moves && (r.err != nil || string(packet.SplitRow(r.rows[0])[0]) != "ROW "+port(b)):
			t.Errorf("got %q, %v; want the session on the new server", r.rows, r.err)
		}
	}
	for _, tt := range cases {
		t.Run("without the grant/"+tt.script, func(t *testing.T) { play(t, tt.script, tt.alone) })
	}
	a.exec(t, "GRANT EXECUTE ON PROCEDURE zero_checks.temporary_tables TO plain")
	for _, tt := range cases {
		t.Run("with it/"+tt.script, func(t *testing.T) { play(t, tt.script, tt.gone) })
	}
	t.Run("a dry run counts", func(t *testing.T) {
		p := newProxy(t, a.addr)
		p.dir.addUser(User{Name: plainUser, Password: testPassword, HostGroup: "main"})
		for _, script := range []string{create, create, create + "|" + drop, "CALL leaves()", "SET @a=NOW()"} {
			c, _ := logInWith(t, p.addr, func(l *backend.Login) { l.Database = "shop" })
			c.play(strings.Split(script, "|"), nil)
		}
		patiently(t, "two sessions would close, and one might", func() bool {
			reasons, unexamined := p.Unmovable(t.Context(), "main")
			return len(reasons) == 1 && reasons["it has temporary tables"] == 2 && unexamined == 1
		})
	})
	t.Run("no trace", func(t *testing.T) {
		c, _ := logInWith(t, a.addr)
		c.must("SET autocommit=0")
		texts := state.CheckTables(false)
		r := c.query(texts[0])
		if r.err == nil || r.err.Message != state.NoTables {
			t.Fatalf("the procedure answers %v", r.err)
		}
		for _, text := range texts[1:] {
			r = c.must(text)
		}
		if r.ok.Status&packet.StatusInTrans != 0 {
			t.Error("a transaction is open")
		}
		if rows := c.must("SHOW WARNINGS").rows; len(rows) > 0 {
			t.Errorf("the client sees %q", rows)
		}
		if format := c.value("SELECT @@binlog_format"); format != "ROW" {
			t.Errorf("the session's format is %s", format)
		}
	})
	if !onMySQL(t) { // MySQL refuses in every format
		a.exec(t, "SET GLOBAL binlog_format='STATEMENT'")
		t.Run("a server that does not refuse", func(t *testing.T) { play(t, "CALL leaves()", false) })
	}
}

func TestMySQLTablesCheckSparesSetTransaction(t *testing.T) { TestTablesCheckSparesSetTransaction(t) }

// TestTablesCheckSparesSetTransaction: a SET TRANSACTION outlasts the questions of a switch that is rolled back.
func TestTablesCheckSparesSetTransaction(t *testing.T) {
	t.Parallel()
	a, _ := servers(t)
	a.exec(t, "CREATE TABLE shop.t (n INT); CREATE PROCEDURE shop.idles() DO 1")
	p := newProxy(t, a.addr, unhurried)
	const script = "CREATE TEMPORARY TABLE w (n INT)|CALL idles()|SET autocommit=0|SET TRANSACTION READ ONLY|hold|INSERT INTO t VALUES (1)"
	r := raw(t, p.addr, poolCaps).play(strings.Split(script, "|"), func(string) {
		p.askHeld(t)
		p.rollBack(t)
	})
	const readOnlyTransaction = 1792
	if r.err == nil || r.err.Code != readOnlyTransaction {
		t.Errorf("the write ends with %v, want error %d", r.err, readOnlyTransaction)
	}
}

// askHeld holds the gate, and waits until the only session has asked its server.
func (p *testProxy) askHeld(t *testing.T) {
	t.Helper()
	eventually(t, "idle", func() bool { idle, _ := p.resting(); return idle })
	p.gate.Hold()
	s := p.all()[0]
	var asked chan struct{}
	eventually(t, "woken", func() bool { // the sweeper may have made the session busy meanwhile
		s.ctl.mu.Lock()
		defer s.ctl.mu.Unlock()
		asked = s.ctl.wake()
		return asked != nil
	})
	eventually(t, "asked", func() bool { return answered(asked) })
}

// rollBack opens the gate for the primary that it had.
func (p *testProxy) rollBack(t *testing.T) {
	t.Helper()
	primary, _, _ := p.gate.Current()
	if err := p.gate.Open(primary, forever); err != nil {
		t.Fatal(err)
	}
}
