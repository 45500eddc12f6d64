package mariadb

import (
	"errors"
	"testing"
	"time"

	"github.com/zerokeeper/zero/agent/internal/database/core"
)

func replicationOf(t *testing.T, s *Server) *core.Replication {
	t.Helper()
	return must[core.State](t)(s.State(t.Context())).Replication
}

// TestRepairKeepsReceiving: the only acknowledging replica has a broken applier, and commits go on.
func TestRepairKeepsReceiving(t *testing.T) {
	t.Parallel()
	a, b, c := servers(t)
	s := b.server(t)
	a.exec(t, "CREATE TABLE app.u (id INT PRIMARY KEY)")
	caughtUp(t, a, b)
	c.exec(t, "STOP SLAVE")
	b.exec(t, "SET STATEMENT sql_log_bin = 0 FOR INSERT INTO app.u VALUES (1)")
	const receiver = "SELECT COALESCE(MAX(ID), 0) FROM information_schema.PROCESSLIST WHERE COMMAND = 'Slave_IO'"
	first := b.value(t, receiver)
	for _, id := range []string{"1", "2", "3"} {
		a.exec(t, "INSERT INTO app.u VALUES ("+id+")")
		hasReceived(t, a, b)
		eventually(t, "the duplicate key stops the applier", func() bool { return replicationOf(t, s).SQLRunning == "No" })
		_, err := s.Follow(t.Context(), a.source())
		if e, ok := errors.AsType[*core.ReplicationError](err); !ok || e.Errno != 1062 || b.value(t, receiver) != first {
			t.Fatalf("want the duplicate key and the same receiver: %v, %+v", err, replicationOf(t, s))
		}
	}
	b.exec(t, "SET STATEMENT sql_log_bin = 0 FOR DELETE FROM app.u")
	must[core.Following](t)(s.Follow(t.Context(), a.source()))
	if have, now := b.value(t, "SELECT GROUP_CONCAT(id ORDER BY id) FROM app.u"), b.value(t, receiver); have != "1,2,3" || now != first {
		t.Errorf("the replica has the rows %s, and the receiver %s after %s", have, now, first)
	}
}

// TestFollowSetsEveryOption of a running replica, but not before its relay log is applied.
func TestFollowSetsEveryOption(t *testing.T) {
	t.Parallel()
	a, b, _ := servers(t)
	s := b.server(t)
	b.exec(t, "STOP SLAVE")
	succeed(t, s.Resume(t.Context()))
	if other := replicationOf(t, s).OtherOptions; other != "" {
		t.Errorf("Resume has changed %s", other)
	}
	const kept = ", MASTER_HEARTBEAT_PERIOD=0.5" // every CHANGE MASTER resets it otherwise
	for name, value := range map[string]string{"HEARTBEAT_PERIOD": "1", "CONNECT_RETRY": "60" + kept, "USE_GTID": "current_pos" + kept} {
		b.exec(t, "STOP SLAVE; CHANGE MASTER TO MASTER_"+name+"="+value+"; START SLAVE")
		b.awaitReplication(t)
		before := replicationOf(t, s).OtherOptions
		must[core.Following](t)(s.Follow(t.Context(), a.source()))
		if after := replicationOf(t, s).OtherOptions; before != name || after != "" {
			t.Errorf("%s: other options are %q before, and %q after", name, before, after)
		}
	}

	b.exec(t, "STOP SLAVE; CHANGE MASTER TO MASTER_CONNECT_RETRY=60; START SLAVE")
	reader := b.login(t, "app")
	run(t, reader, "LOCK TABLES t READ")
	a.exec(t, "INSERT INTO app.t(v) VALUES (1)")
	hasReceived(t, a, b)
	_, err := b.server(t, func(c *core.Config) { c.StatementTimeout = 2 * time.Second }).Follow(t.Context(), a.source())
	if r := replicationOf(t, s); err == nil || !r.Running() || r.ConnectRetry != 60 {
		t.Errorf("with a blocked applier: %v, %+v", err, r)
	}
	run(t, reader, "UNLOCK TABLES")
	if f := must[core.Following](t)(s.Follow(t.Context(), a.source())); f.Replication.ConnectRetry != 1 || b.rows(t) != a.rows(t) {
		t.Errorf("%s of %s rows, %+v", b.rows(t), a.rows(t), f.Replication)
	}
}
