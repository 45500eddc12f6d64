package mariadb

import (
	"testing"

	"github.com/zerokeeper/zero/agent/internal/database/core"
)

// TestReceiveBesideABusyApplier (R53): a failover stops the receiver, and is rolled back.
func TestReceiveBesideABusyApplier(t *testing.T) {
	t.Parallel()
	a, b, c := servers(t)
	c.exec(t, "STOP SLAVE")
	s, reader := b.server(t), b.login(t, "app")
	run(t, reader, "LOCK TABLES t READ")
	a.exec(t, "INSERT INTO app.t(v) VALUES (1)")
	const applier = "SELECT MAX(ID) FROM information_schema.PROCESSLIST WHERE COMMAND = 'Slave_SQL'"
	first := b.value(t, applier)
	must[core.Received](t)(s.StopReceiving(t.Context()))
	must[core.Following](t)(s.Follow(t.Context(), a.source()))
	a.exec(t, "INSERT INTO app.t(v) VALUES (2)") // only b can acknowledge
	if now := b.value(t, applier); now != first || b.value(t, "SELECT @@gtid_slave_pos") != "" {
		t.Errorf("the applier %s was replaced by %s, or awaited", first, now)
	}
	a.kill()
	run(t, reader, "UNLOCK TABLES")
	must[core.Received](t)(s.Drain(t.Context(), patience))
	if n := b.rows(t); n != "2" {
		t.Errorf("%s of 2 rows", n)
	}
}
