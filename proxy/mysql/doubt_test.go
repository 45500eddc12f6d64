package mysql

import (
	"strings"
	"testing"

	"github.com/zerokeeper/zero/proxy/mysql/packet"
)

// TestOnlyAPossibleCommitIsInDoubt ends the session during a script's last statement, as a rewind does.
func TestOnlyAPossibleCommitIsInDoubt(t *testing.T) {
	t.Parallel()
	a, _ := servers(t)
	a.exec(t, "CREATE TABLE shop.t (n INT); INSERT shop.t VALUES (1)")
	p := newProxy(t, a.addr, unhurried)
	const write, rolledBack, unknown = "UPDATE t SET n=SLEEP(60)", "rolled back", "outcome unknown"
	for script, want := range map[string]string{
		"SELECT SLEEP(60)":                              "during query",
		"BEGIN|SELECT SLEEP(60) FROM t FOR UPDATE":      rolledBack,
		"BEGIN|SET @a=SLEEP(60)":                        rolledBack,
		"BEGIN|" + write + "; DO 1":                     rolledBack,
		"SET autocommit=0|" + write:                     rolledBack,
		"SET autocommit=0|LOCK TABLES t WRITE|" + write: rolledBack,
		write:                                    unknown,
		"LOCK TABLES t WRITE|" + write:           unknown,
		"SET autocommit=0|" + write + "; COMMIT": unknown,
		"BEGIN|" + write + "; ROLLBACK; DELETE FROM t WHERE n=9": unknown,
		"SET autocommit=0|" + write + "; SET autocommit=1":       unknown,
		"BEGIN|CREATE TABLE u SELECT SLEEP(60) n":                unknown,
	} {
		c, steps := raw(t, p.addr, rawCaps), strings.Split(script, "|")
		thread := c.value("SELECT CONNECTION_ID()")
		for _, text := range steps[:len(steps)-1] {
			c.must(text)
		}
		c.send(packet.ComQuery, []byte(steps[len(steps)-1])...)
		eventually(t, script+" sleeps", func() bool {
			return a.scalar(t, "SELECT COUNT(*) FROM information_schema.PROCESSLIST WHERE STATE='User sleep' AND ID="+thread) == "1"
		})
		p.CloseRewound("main")
		if e := c.result().err; e == nil || !strings.Contains(e.Message, want) || !strings.Contains(e.Message, "was restored") {
			t.Errorf("%s: %v, want %s", script, e, want)
		}
		a.killUser(t)
	}
}
