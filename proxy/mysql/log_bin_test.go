package mysql

import (
	"strings"
	"testing"

	"github.com/zerokeeper/zero/proxy/mysql/packet"
)

// TestLogBinStaysOn: an account that may turn sql_log_bin off on the server writes nothing unlogged through a proxy.
// Package sqltext tests the spellings.
func TestLogBinStaysOn(t *testing.T) {
	t.Parallel()
	a, b := servers(t)
	a.exec(t, `CREATE TABLE shop.t (sql_log_bin INT); CREATE PROCEDURE shop.unlogs() SET sql_log_bin=0; CREATE PROCEDURE shop.assigns() SET @a=1;
		CREATE PROCEDURE shop.writes() INSERT INTO t VALUES (1); CREATE PROCEDURE shop.fails() BEGIN SET sql_log_bin=0; SIGNAL SQLSTATE '45000'; END`)
	const write = "INSERT INTO t VALUES (1)"
	type verdict int
	const allowed, refused, closed verdict = 0, 1, 2
	for script, want := range map[string]verdict{
		"SET sql_log_bin=0":                                                    refused,
		"/*!40101 SET @@SESSION.SQL_LOG_BIN=OFF */":                            refused,
		write + "; SET sql_log_bin=0; " + write:                                refused,
		"SET STATEMENT sql_log_bin=0 FOR " + write:                             refused,
		"BEGIN NOT ATOMIC SET sql_log_bin=0; END":                              refused,
		"SET sql_log_bin=2-2":                                                  refused,
		"SET @v=0|SET sql_log_bin=@v":                                          refused,
		"SET @v=LOWER('OFF')|SET sql_log_bin=@v":                               refused,
		"SET @v=1|?SET sql_log_bin=@v|!|SET @v=0|!":                            refused,
		"PREPARE s FROM 'SET sql_log_bin=0'":                                   refused,
		"SET @q='SET sql_log_bin=0'|PREPARE s FROM @q":                         refused,
		"SET @q='SET sql_log_bin=0'|EXECUTE IMMEDIATE @q":                      refused,
		"CALL unlogs()|" + write:                                               closed,
		"CALL unlogs()|BEGIN|SELECT 1|CALL writes()":                           closed,
		"CALL assigns()|CALL unlogs()|" + write:                                closed,
		"PREPARE s FROM 'CALL unlogs()'|EXECUTE s|" + write:                    closed,
		"CALL fails()|" + write:                                                closed,
		"SET @q='sql_log_bin=0'|EXECUTE IMMEDIATE CONCAT('SET ', @q)|" + write: closed,
		"DO '" + strings.Repeat("x", 1<<20) + "'; SET sql_log_bin=0|" + write:  closed,

		"SET sql_log_bin=1":                                       allowed,
		"SET sql_log_bin=DEFAULT":                                 allowed,
		"SET @v=@@sql_log_bin|SET sql_log_bin=@v":                 allowed,
		"SET @v='on'|move|SET sql_log_bin=@v":                     allowed,
		"SET @q='SET sql_log_bin=1'|PREPARE s FROM @q|EXECUTE s":  allowed,
		"DO @@sql_log_bin|SET @q='DO 1'|PREPARE s FROM @q":        allowed,
		"UPDATE t SET sql_log_bin=0":                              allowed,
		"CALL unlogs()|SET sql_log_bin=1|" + write:                allowed,
		"CALL assigns()|BEGIN|" + write + "|COMMIT":               allowed,
		"CREATE PROCEDURE p() BEGIN DO 1; SET sql_log_bin=0; END": allowed,
	} {
		t.Run(script[max(0, len(script)-80):], func(t *testing.T) {
			if onMySQL(t) && strings.Contains(script, "IMMEDIATE CONCAT") {
				onlyMariaDB(t, "an expression in PREPARE")
			}
			a.exec(t, "TRUNCATE shop.t")
			p := newProxy(t, a.addr)
			c := raw(t, p.addr, rawCaps)
			var r rawResult
			var id uint32
			for step := range strings.SplitSeq(script, "|") {
				if r.err != nil && r.err.State != "45000" {
					t.Fatalf("before %s: %v", step, r.err)
				}
				switch {
				case step == "move":
					p.moveTo(t, b.addr)
				case step == "!":
					r = c.execute(id, 0)
				case step[0] == '?':
					id, _, _ = c.prepare(step[1:])
				case onMySQL(t) && step == "EXECUTE IMMEDIATE @q":
					r = c.query("PREPARE s FROM @q")
				default:
					for r = c.query(step); r.err == nil && r.ok.Status&packet.StatusMoreResults != 0; {
						r = c.result()
					}
				}
			}
			if named := r.err != nil && r.err.Code == codeNeedsPrivilege && strings.Contains(r.err.Message, "zeroctl load"); want == allowed && r.err != nil || want != allowed && !named {
				t.Fatalf("the last statement gets %v", r.err)
			}
			if n := a.scalar(t, "SELECT COUNT(*) FROM shop.t"); want != allowed && n != "0" {
				t.Errorf("%s rows were written", n)
			}
			if want == closed {
				c.dropped()
			} else if on := c.value("SELECT @@sql_log_bin+0"); on != "1" {
				t.Errorf("sql_log_bin is %s", on)
			}
		})
	}
	c := raw(t, newProxy(t, a.addr).addr, rawCaps)
	for _, text := range []string{"SET sql_log_bin=0", "SET sql_log_bin=?"} {
		c.send(packet.ComStmtPrepare, []byte(text)...)
		if r := c.result(); r.err == nil || r.err.Code != codeNeedsPrivilege {
			t.Errorf("preparing %s: %v", text, r.err)
		}
	}
	a.exec(t, "CREATE PROCEDURE shop.logging(wanted INT) SET sql_log_bin=wanted")
	for _, text := range []string{"CALL logging(1)", write, "CALL logging(0)"} {
		if r := c.query(text); r.err != nil {
			t.Fatalf("%s: %v", text, r.err)
		}
	}
	eventually(t, "a routine that was harmless before is found out", func() bool {
		e := c.query("DELETE FROM t WHERE 0").err
		return e != nil && e.Code == codeNeedsPrivilege
	})
}

func TestMySQLLogBinStaysOn(t *testing.T) { TestLogBinStaysOn(t) }
