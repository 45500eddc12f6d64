package mysql

import (
	"strings"
	"testing"
)

func TestAPreparedXAOutlastsItsPooledClient(t *testing.T) {
	t.Parallel()
	a, _ := servers(t)
	a.exec(t, "CREATE TABLE shop.t (n INT)")
	p := newProxy(t, a.addr, unhurried).pooled(PoolLimits{Max: 1})
	c := raw(t, p.addr, poolCaps)
	for _, text := range []string{"XA START 'x'", "INSERT t VALUES (1)", "XA END 'x'", "XA PREPARE 'x'"} {
		c.must(text)
	}
	p.leave(c)
	if !onMySQL(t) { // MySQL parts with the transaction at XA PREPARE
		eventually(t, "InnoDB has parted the transaction from its thread", func() bool {
			status, err := a.proc.Row(t.Context(), "SHOW ENGINE INNODB STATUS")
			return err == nil && strings.Contains(status["Status"], "recovered trx")
		})
	}
	next := raw(t, p.addr, poolCaps)
	next.must("XA COMMIT 'x'")
	if n := next.value("SELECT COUNT(*) FROM t"); n != "1" {
		t.Errorf("%s rows after XA COMMIT, want 1", n)
	}
}

func TestProfilesReachNoOtherClient(t *testing.T) {
	t.Parallel()
	a, _ := servers(t)
	p := newProxy(t, a.addr, unhurried).pooled(PoolLimits{Max: 1})
	c := raw(t, p.addr, poolCaps)
	c.must("SET profiling=1")
	c.must("SELECT 'private'")
	p.leave(c)
	if got := raw(t, p.addr, poolCaps).say("SHOW PROFILES"); strings.Contains(got, "private") {
		t.Errorf("the next client sees %s", got)
	}
}
