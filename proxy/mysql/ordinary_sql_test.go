package mysql

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/zerokeeper/zero/proxy/mysql/packet"
)

func TestMySQLOrdinarySQL(t *testing.T) {
	for name, test := range map[string]func(*testing.T){
		"scripts": TestScriptsOutlastTheirConnection, "cursors": TestARoutinesCursorIsNotTheClients,
		"turns": TestWarningsStarveNoClient, "profiles": TestProfilesPinTheirSession, "replica": TestAReplicaAnswersEachClientAlone,
		"doubt": TestOnlyAPossibleCommitIsInDoubt, "XA": TestXAOutlastsADeadlock,
	} {
		t.Run(name, test)
	}
}

const routinesWithCursors = `CREATE PROCEDURE shop.fetches() BEGIN DECLARE n INT; DECLARE c CURSOR FOR SELECT 7; OPEN c; FETCH c INTO n; SELECT n; CLOSE c; SELECT n; END;
	CREATE FUNCTION shop.fetched() RETURNS INT DETERMINISTIC BEGIN DECLARE n INT; DECLARE c CURSOR FOR SELECT 7; OPEN c; FETCH c INTO n; RETURN n; END`

// keepsTicket waits until a client's session is idle, and reports whether a switch would wait for it.
func (p *testProxy) keepsTicket(c *rawClient) (keeps bool) {
	s := p.session(c.id)
	eventually(c.t, "the session is idle", func() bool {
		s.ctl.mu.Lock()
		defer s.ctl.mu.Unlock()
		keeps = s.ctl.ticket != nil
		return s.ctl.idle.waiting()
	})
	return keeps
}

// TestScriptsOutlastTheirConnection: each script gets the answers of a direct connection. At "move" a rival or a switch
// takes the session's connection. At "stay" the session must be bound to it.
func TestScriptsOutlastTheirConnection(t *testing.T) {
	t.Parallel()
	a, _ := servers(t)
	a.exec(t, `CREATE TABLE shop.t (n INT); CREATE TABLE shop.plain (n INT) ENGINE=MyISAM; CREATE TABLE shop.dirty (n INT);
		CREATE TABLE shop.ids (id SERIAL); CREATE PROCEDURE shop.quotes() SET sql_mode='NO_BACKSLASH_ESCAPES'`)
	writer := raw(t, a.addr, rawCaps)
	if err := writer.l.Net.SetDeadline(time.Time{}); err != nil {
		t.Fatal(err)
	}
	writer.must("BEGIN")
	writer.must("INSERT dirty VALUES (1)")
	const gone = "CREATE TEMPORARY TABLE w (n INT)|PREPARE s FROM 'SELECT * FROM w'|DROP TEMPORARY TABLE w|move|"
	scripts := []string{
		"SET autocommit=0|SAVEPOINT a|stay|SELECT 1|ROLLBACK TO a|stay|INSERT t VALUES (1)|ROLLBACK TO a|stay|RELEASE SAVEPOINT a|COMMIT|move|DO 1",
		"SET autocommit=0|SAVEPOINT a|COMMIT|move|SAVEPOINT a|ROLLBACK|move|SAVEPOINT a|TRUNCATE plain|move|SAVEPOINT a|SET autocommit=1|move|SAVEPOINT a|move|DO 1",
		"SET autocommit=0; COMMIT; SAVEPOINT a|stay|DROP TEMPORARY TABLE IF EXISTS w|stay|RELEASE SAVEPOINT a|SAVEPOINT b; COMMIT|move|DO 1",
		"CREATE DATABASE side|DROP DATABASE side|ping|move|SELECT DATABASE()",
		"CREATE DATABASE SHOP|DROP DATABASE SHOP|move|SELECT DATABASE()",
		"CREATE DATABASE side|USE side|DROP DATABASE side|move|SELECT DATABASE()",
		"SET NAMES latin1|CREATE DATABASE `caf\xe9`|PREPARE s FROM 'SELECT * FROM plain'|USE `caf\xe9`|move|SELECT DATABASE()|SET NAMES utf8mb4|move|" +
			"SELECT DATABASE()|USE shop|move|SELECT DATABASE()|EXECUTE s|DROP DATABASE `café`",
		"DO 1; SELECT nonsense|ping",
		`CALL quotes()|SET autocommit=0|DO 'a\''; SAVEPOINT a|stay|RELEASE SAVEPOINT a|COMMIT`,
		`SET sql_mode='NO_BACKSLASH_ESCAPES'|move|DO 'a\'; SET @a=1|move|SELECT @a`,
		"SET @t=0|SET timestamp=@t|move|SET @t=@@timestamp|SELECT @@timestamp>@t|SET timestamp=1000+0.5|move|SELECT @@timestamp",
		"TRUNCATE ids|SET insert_id=50|INSERT t VALUES (1)|move|BEGIN|COMMIT|move|INSERT ids VALUES ()|move|INSERT ids VALUES ()",
		gone + "SELECT 1|SHOW WARNINGS|EXECUTE s|CREATE TEMPORARY TABLE w (n INT)|EXECUTE s",
		gone + "DEALLOCATE PREPARE s|move|EXECUTE s",
		"PREPARE s FROM 'SELECT 1'|PREPARE s FROM 'SELECT nonsense'|DO 1|move|EXECUTE s",
		"SET TRANSACTION READ ONLY; SELECT 1 FROM dirty|move|INSERT t VALUES (1)",
		"BEGIN|COMMIT; SET TRANSACTION READ ONLY|move|INSERT t VALUES (1)",
		"LOCK TABLES t WRITE|SET TRANSACTION READ ONLY|UNLOCK TABLES|move|INSERT t VALUES (1)",
		"FLUSH TABLES t WITH READ LOCK|SET TRANSACTION READ ONLY|UNLOCK TABLES|move|INSERT t VALUES (1)",
		"FLUSH TABLES t FOR EXPORT|SET TRANSACTION READ ONLY|UNLOCK TABLES|move|INSERT t VALUES (1)",
		"FLUSH TABLES t WITH READ LOCK|BEGIN|COMMIT|move|INSERT t VALUES (1)",
		"SET TRANSACTION READ ONLY|UNLOCK TABLES|move|INSERT t VALUES (1)",
	}
	for _, between := range []string{
		"SELECT 1", "SELECT 1|move|SELECT 2|SELECT FOUND_ROWS()|DO 1", "SELECT * FROM dirty", "SELECT * FROM plain", "SELECT nonsense FROM t|SHOW WARNINGS|DO 1",
		"SHOW TABLES", "COMMIT", "ROLLBACK", "BEGIN|COMMIT AND CHAIN|COMMIT", "LOCK TABLES t READ|UNLOCK TABLES", "SET SESSION TRANSACTION READ WRITE",
		"SET SESSION TRANSACTION ISOLATION LEVEL READ COMMITTED", "SET TRANSACTION READ WRITE", "SET autocommit=0|SELECT 1",
		"SET autocommit=0|SELECT * FROM dirty|SET autocommit=1", "SELECT 1|SELECT @@session_track_transaction_info",
	} {
		scripts = append(scripts, "SET TRANSACTION ISOLATION LEVEL READ UNCOMMITTED, READ ONLY|"+between+"|move|BEGIN|SELECT * FROM dirty|INSERT t VALUES (1)|ROLLBACK")
	}
	if !onMySQL(t) {
		scripts = append(scripts, `SET STATEMENT sql_mode='NO_BACKSLASH_ESCAPES' FOR SELECT 1|DO 'a\''; SET @a=1|move|SELECT @a`,
			"CREATE DATABASE side|USE side|CREATE OR REPLACE DATABASE side|move|SELECT DATABASE()|DROP DATABASE side")
	}
	bothModes(t, func(t *testing.T, caps uint32) {
		caps &^= packet.CapNoSchema
		pooled, switched := newProxy(t, a.addr, unhurried).pooled(PoolLimits{Max: 1}), newProxy(t, a.addr, unhurried)
		for _, script := range scripts {
			play := func(p *testProxy, address string) (answers string) {
				c := raw(t, address, caps)
				defer c.l.Net.Close()
				for step := range strings.SplitSeq(script, "|") {
					switch {
					case strings.Contains(answers, "ERROR 1927"):
						return answers
					case step == "ping":
						c.send(packet.ComPing)
						answers += fmt.Sprintf("ping: %#x\n", c.result().ok.Status)
					case step != "move" && step != "stay":
						answers += step + ": " + c.say(step) + "\n"
					case p == nil:
					case p.keepsTicket(c) != (step == "stay"):
						return answers + "the session does not " + step
					case step == "move" && p == pooled:
						rival := raw(t, address, caps)
						rival.must("DO 1")
						p.leave(rival)
					case step == "move":
						p.moveTo(t, a.addr)
					}
				}
				if !strings.Contains(answers, "ERROR 1927") {
					p.leave(c)
				}
				return answers
			}
			want := play(nil, a.addr)
			for _, p := range []*testProxy{pooled, switched} {
				if got := play(p, p.addr); got != want {
					t.Errorf("pooled: %v\n%s\ndirectly:\n%s", p == pooled, got, want)
				}
			}
		}
	})
}

// TestARoutinesCursorIsNotTheClients: the flag of a routine's cursor neither ends an answer nor prevents a move.
func TestARoutinesCursorIsNotTheClients(t *testing.T) {
	t.Parallel()
	a, _ := servers(t)
	a.exec(t, routinesWithCursors)
	bothModes(t, func(t *testing.T, caps uint32) {
		p := newProxy(t, a.addr, unhurried)
		c, direct := raw(t, p.addr, caps&^packet.CapNoSchema), raw(t, a.addr, caps)
		if got, want := c.say("CALL fetches()"), direct.say("CALL fetches()"); got != want {
			t.Fatalf("got %s\nwant %s", got, want)
		}
		for _, e := range []struct {
			text   string
			cursor byte
			rows   int
		}{{"CALL fetches()", 0, 2}, {"CALL fetches()", 1, 2}, {"SELECT fetched()", 0, 1}, {"DO fetched()", 0, 0}} {
			id, _, _ := c.prepare(e.text)
			r := c.execute(id, e.cursor)
			rows := len(r.rows)
			for r.ok.Status&packet.StatusMoreResults != 0 {
				r = c.result()
				rows += len(r.rows)
			}
			if r.err != nil || rows != e.rows {
				t.Fatalf("%+v: %d rows, %v", e, rows, r.err)
			}
		}
		p.moveTo(t, a.addr)
		c.must("DO 1")
	})
}

// TestLastGTIDFollowsAPooledSession also checks that no session reads an empty or foreign value in its place.
func TestLastGTIDFollowsAPooledSession(t *testing.T) {
	t.Parallel()
	a, _ := servers(t)
	onlyMariaDB(t, "@@last_gtid")
	a.exec(t, "CREATE TABLE shop.t (n INT)")
	p := newProxy(t, a.addr, unhurried).pooled(PoolLimits{Max: 1})
	c, rival := p.conn(t), p.conn(t)
	const ask = "SELECT @@LAST_GTID, CONCAT('@@last_gtid',@@session.last_gtid)"
	for range 2 {
		mustExec(t, c, "INSERT t VALUES (1)")
		gtid := a.scalar(t, "SELECT @@gtid_binlog_pos")
		for _, text := range []string{"DO 1", "DO 1", "SELECT * FROM t FOR UPDATE", "DO 1"} {
			mustExec(t, c, text)
			if got := one(t, c, ask); got != gtid+"|@@last_gtid"+gtid {
				t.Errorf("after %s: %s, want %s", text, got, gtid)
			}
			mustExec(t, rival, "INSERT t VALUES (2)")
		}
	}
	rows, err := c.QueryContext(t.Context(), ask)
	if err != nil {
		t.Fatal(err)
	}
	names, err := rows.Columns()
	if err = errors.Join(err, rows.Close()); err != nil || "SELECT "+strings.Join(names, ", ") != ask {
		t.Errorf("columns %q, %v", names, err)
	}
	_, err = c.ExecContext(t.Context(), "SELECT @@last_gtid, ?", 1)
	wantError(t, err, packet.CodeConnectionKilled, "its @@last_gtid is lost")
}

// TestXAOutlastsADeadlock: the server clears its transaction flag, but refuses writes until the client finishes the XA
// transaction. Another connection would commit them one by one.
func TestXAOutlastsADeadlock(t *testing.T) {
	t.Parallel()
	a, _ := servers(t)
	a.exec(t, "CREATE TABLE shop.t (id SERIAL); INSERT shop.t VALUES (1),(2)")
	p := newProxy(t, a.addr, unhurried)
	c, heavier := raw(t, p.addr, poolCaps), raw(t, a.addr, rawCaps)
	for _, finish := range []string{"XA ROLLBACK 'x'", "XA COMMIT 'x' ONE PHASE"} {
		c.must("XA START 'x'")
		c.must("SELECT * FROM t WHERE id=1 FOR UPDATE")
		heavier.say("BEGIN; INSERT t VALUES (),(),(),(),(),(); DELETE FROM t WHERE id=2")
		heavier.send(packet.ComQuery, []byte("DELETE FROM t WHERE id=1")...)
		if e := c.query("SELECT * FROM t WHERE id=2 FOR UPDATE").err; e == nil || e.Code != 1213 {
			t.Fatalf("no deadlock: %v", e)
		}
		heavier.result()
		heavier.must("ROLLBACK")
		for _, text := range []string{"DO 1", "XA END 'x'", "XA ROLLBACK 'other'", finish} {
			c.query(text)
			bound := p.keepsTicket(c)
			if e := c.query("INSERT t VALUES ()").err; bound != (e != nil) || bound == (text == finish) {
				t.Fatalf("after %s: bound %v, a write gets %v", text, bound, e)
			}
		}
	}
}
