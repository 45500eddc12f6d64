package mysql

import (
	"database/sql"
	"testing"
	"time"
)

// TestDrainClearsItsWay: a report that reads on the replica, and a backup's lock, hold up no failover.
func TestDrainClearsItsWay(t *testing.T) {
	t.Parallel()
	a, b, _ := servers(t)
	s := b.server(t)
	report := b.login(t, "app")
	run(t, report, "START TRANSACTION")
	run(t, report, "SELECT * FROM app.t")
	a.exec(t, "INSERT INTO app.t(v) VALUES (1)")
	caughtUp(t, a, b)
	a.exec(t, "ALTER TABLE app.t ADD COLUMN w INT")
	drained := func() {
		t.Helper()
		if rec := must[Received](t)(s.Drain(t.Context(), 20*time.Second)); rec.Applied != rec.GTID {
			t.Errorf("%+v", rec)
		}
	}
	hasReceived(t, a, b)
	drained()
	b.exec(t, "START SLAVE") // it follows a again
	caughtUp(t, a, b)
	backup := must[*sql.Conn](t)(b.proc.DB().Conn(t.Context()))
	defer backup.Close()
	run(t, backup, "FLUSH TABLES WITH READ LOCK")
	a.exec(t, "INSERT INTO app.t(v) VALUES (2)")
	hasReceived(t, a, b)
	drained()
}

// TestFollowClearsItsWay: another primary is followed although a report reads what an ALTER waits for.
func TestFollowClearsItsWay(t *testing.T) {
	t.Parallel()
	a, b, c := servers(t)
	report := b.login(t, "app")
	run(t, report, "START TRANSACTION")
	run(t, report, "SELECT * FROM app.t")
	a.exec(t, "ALTER TABLE app.t ADD COLUMN w INT")
	caughtUp(t, a, c)
	eventually(t, "the ALTER waits", func() bool {
		return b.value(t, "SELECT COUNT(*) FROM information_schema.PROCESSLIST WHERE STATE='Waiting for table metadata lock' AND TIME >= 1") != "0"
	})
	a.exec(t, "SET GLOBAL read_only=1")
	must[Received](t)(c.server(t).Drain(t.Context(), 20*time.Second))
	promote(t, c.server(t))
	must[Following](t)(b.server(t).Follow(t.Context(), c.source()))
	caughtUp(t, c, b)
}
