package mysql

import (
	"strings"
	"testing"

	driver "github.com/go-sql-driver/mysql"
)

// TestAReplicaAnswersEachClientAlone: another client's parameters change no answer, and a read's time limit holds once.
func TestAReplicaAnswersEachClientAlone(t *testing.T) {
	t.Parallel()
	a, b := splitServers(t)
	a.exec(t, "CREATE TABLE shop.people (id BIGINT, name VARCHAR(9)); INSERT shop.people VALUES (9007199254740992,'ann'),(9007199254740993,'bob')")
	p := splitProxy(t, a, b).pooled(PoolLimits{Max: 4})
	c, direct := p.conn(t), p.conn(t, func(cfg *driver.Config) { cfg.Addr = a.addr })
	for text, values := range map[string][]any{
		"SELECT COUNT(*) FROM people WHERE name=?": {"bob", 12345, "bob", 1.5, "nobody", nil, "bob"},
		"SELECT COUNT(*) FROM people WHERE id+0=?": {"1e0", "9007199254740993", 1.5, 9007199254740993},
		"SELECT MAX(id)+? FROM people":             {"1", "1.5", "1", "1e0", "1", "x", "1", "99999999999999999999", "1"},
	} {
		for _, value := range values {
			p.routes(t, "", func() { // the driver prepares each query anew
				if got, want := one(t, c, text, value), one(t, direct, text, value); got != want {
					t.Errorf("%s with %#v: %s, directly %s", text, value, got, want)
				}
			})
		}
	}

	mustExec(t, c, a.proc.Pick("SET max_statement_time=0.5", "SET max_execution_time=500"))
	code := a.proc.Pick("1969", "3024")
	patiently(t, "the client gets the replica's error", func() bool { // on the primary the read succeeds at once
		return strings.Contains(rowsOf(t.Context(), c, "SELECT name FROM here, regs WHERE SLEEP(pause)=0"), code)
	})
	if got := rowsOf(t.Context(), c, "SHOW ERRORS"); !strings.Contains(got, code+" Query ") {
		t.Errorf("SHOW ERRORS: %s", got)
	}
}

func TestSplitLeavesALockedReplica(t *testing.T) {
	t.Parallel()
	a, b := splitServers(t)
	p := splitProxy(t, a, b)
	c := p.patientRaw(t, poolCaps)
	p.routes(t, "", func() { c.value("SELECT name FROM here") })
	b.exec(t, "SET GLOBAL read_only=0") // so that the test's account may lock
	locker := p.conn(t, func(cfg *driver.Config) { cfg.Addr = b.addr })
	mustExec(t, locker, "LOCK TABLES here WRITE")
	defer mustExec(t, locker, "UNLOCK TABLES")
	p.routes(t, "error", func() {
		if got := c.value("SELECT name FROM here"); got != "primary" {
			t.Errorf("the %s has answered", got)
		}
	})
}
