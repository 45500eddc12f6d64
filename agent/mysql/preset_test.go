package mysql

import (
	"errors"
	"testing"
)

// TestPreset: a preset replica keeps all that it received, takes nothing from its next source, and finds both ways on.
func TestPreset(t *testing.T) {
	t.Parallel()
	a, b, c := servers(t)
	s := c.server(t)
	c.awaitReplication(t)
	replication := func() *Replication { return must[State](t)(s.State(t.Context())).Replication }

	// R27: the relay log stays while the applier is behind, and its reader is not killed.
	reader := c.login(t, "boss")
	run(t, reader, "LOCK TABLES app.t READ")
	a.exec(t, "INSERT INTO app.t(v) VALUES (1)")
	hasReceived(t, a, c)
	if _, late := errors.AsType[*PositionTimeoutError](s.Preset(t.Context(), b.source())); !late || replication().Source() != a.address() {
		t.Fatalf("with a blocked applier: %+v", replication())
	}
	run(t, reader, "UNLOCK TABLES")
	eventually(t, "the row is applied", func() bool { return c.rows(t) == "1" })
	must[Following](t)(s.Follow(t.Context(), a.source()))

	// A rollback.
	succeed(t, s.Preset(t.Context(), b.source()))
	a.exec(t, "INSERT INTO app.t(v) VALUES (2)")
	caughtUp(t, a, b)
	if r := replication(); r.Source() != b.address() || r.IORunning != "No" || r.GtidIOPos != c.value(t, "SELECT @@gtid_slave_pos") || c.rows(t) != "1" {
		t.Errorf("preset, with %s rows: %+v", c.rows(t), r)
	}
	must[Following](t)(s.Follow(t.Context(), a.source()))
	caughtUp(t, a, c)

	// A commit.
	succeed(t, s.Preset(t.Context(), b.source()))
	a.exec(t, "INSERT INTO app.t(v) VALUES (3); SET GLOBAL read_only=1")
	caughtUp(t, a, b)
	promote(t, b.server(t))
	changes := c.status(t, "Com_change_master")
	must[Following](t)(s.Follow(t.Context(), b.source()))
	if now := c.status(t, "Com_change_master"); now != changes {
		t.Errorf("Follow raised the count of CHANGE MASTER from %s to %s", changes, now)
	}
	b.exec(t, "INSERT INTO app.t(v) VALUES (4)") // only c can acknowledge
	caughtUp(t, b, c)
	if n := c.rows(t); n != "4" {
		t.Errorf("%s rows, want 4", n)
	}
}
