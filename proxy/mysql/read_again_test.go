package mysql

import (
	"fmt"
	"testing"

	"github.com/zerokeeper/zero/proxy/mysql/packet"
)

// TestARepeatedReadWritesNothing cuts a read off while it waits for a lock, and lets the next try through.
func TestARepeatedReadWritesNothing(t *testing.T) {
	t.Parallel()
	a, _ := servers(t)
	relay := newCutter(t, a.addr)
	p := newProxy(t, relay.addr)
	a.exec(t, `CREATE TABLE shop.calls (a INT); CREATE TABLE shop.plain (a INT) ENGINE=MyISAM; INSERT INTO shop.plain VALUES (1);
		CREATE FUNCTION shop.counted() RETURNS INT DETERMINISTIC BEGIN INSERT INTO shop.calls VALUES (1); RETURN 1; END;
		CREATE VIEW shop.writing AS SELECT shop.counted() a FROM shop.plain`)
	for _, prepare := range []bool{false, true} {
		for table, code := range map[string]uint16{"writing": 1180, "plain": 0} {
			t.Run(fmt.Sprint(table, " prepared ", prepare), func(t *testing.T) {
				c, text := raw(t, p.addr, rawCaps), "SELECT SQL_CALC_FOUND_ROWS a FROM "+table
				thread := c.value("SELECT CONNECTION_ID()")
				command, body := byte(packet.ComQuery), []byte(text)
				if prepare {
					id, _, _ := c.prepare(text)
					command, body = packet.ComStmtExecute, append(u32(id), 0, 1, 0, 0, 0)
				}
				locker := raw(t, a.addr, rawCaps)
				locker.must("LOCK TABLES plain WRITE")
				c.send(command, body...)
				waiting := "SELECT COUNT(*) FROM information_schema.PROCESSLIST WHERE STATE LIKE 'Waiting for table%' AND ID=" + thread
				eventually(t, "the read waits", func() bool { return a.scalar(t, waiting) == "1" })
				relay.cut()
				_, _ = a.root.Exec("KILL " + thread) // the server may have noticed
				eventually(t, "the read is cut off", func() bool { return a.scalar(t, waiting) == "0" })
				locker.must("UNLOCK TABLES")
				r := c.result()
				if calls := a.scalar(t, "SELECT COUNT(*) FROM shop.calls"); calls != "0" {
					t.Errorf("the second try wrote %s rows", calls)
				}
				if code != 0 {
					if r.err == nil || r.err.Code != code {
						t.Fatalf("got %v, want error %d", r.err, code)
					}
					return
				}
				if found := c.value("SELECT FOUND_ROWS()"); r.err != nil || len(r.rows) != 1 || found != "1" {
					t.Errorf("got %q, %v and FOUND_ROWS() %s", r.rows, r.err, found)
				}
				c.must("DELETE FROM calls") // the session may write again
			})
		}
	}
}
