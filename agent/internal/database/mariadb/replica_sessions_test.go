package mariadb

import (
	"testing"

	"github.com/zerokeeper/zero/agent/internal/database/core"
)

// TestAbsent: a replica that is connected is not absent, also right after it was cut off: it lives, and connects
// again. One whose IO thread stopped is, and everything that it can have acknowledged is named.
func TestAbsent(t *testing.T) {
	t.Parallel()
	a, b, c := servers(t)
	b.awaitReplication(t)
	c.awaitReplication(t)
	s := a.server(t)
	absent := func(cut bool) (string, bool) {
		t.Helper()
		upTo, gone, err := s.Absent(t.Context(), "2", "127.0.0.1", cut)
		if err != nil {
			t.Fatal(err)
		}
		return upTo, gone
	}
	dumps := func() string {
		return a.value(t, "SELECT GROUP_CONCAT(ID ORDER BY ID) FROM information_schema.PROCESSLIST WHERE COMMAND LIKE 'Binlog Dump%'")
	}
	before := dumps()
	if _, gone := absent(false); gone || dumps() != before {
		t.Errorf("a replica that is connected: absent %v, dump threads %s, were %s", gone, dumps(), before)
	}
	absent(true)
	eventually(t, "it connects again", func() bool {
		_, gone := absent(false)
		return !gone && dumps() != before && b.status(t, "Slave_running") == "ON"
	})
	b.exec(t, "STOP SLAVE IO_THREAD")
	a.exec(t, "CREATE TABLE app.absent(id INT)")
	eventually(t, "it is absent", func() bool { _, gone := absent(false); return gone })
	if upTo, _ := absent(false); upTo == "" || upTo != a.value(t, "SELECT @@gtid_binlog_pos") {
		t.Errorf("it may have acknowledged up to %q", upTo)
	}
}

// TestOffWhileDisconnected: a replica that is turned off while it has lost its source does not acknowledge when it
// connects again.
func TestOffWhileDisconnected(t *testing.T) {
	t.Parallel()
	a, b, c := servers(t)
	b.awaitReplication(t)
	c.awaitReplication(t)
	a.kill()
	eventually(t, "it has lost its source", func() bool {
		return must[core.State](t)(b.server(t).State(t.Context())).Replication.IORunning == "Connecting"
	})
	if err := b.server(t).SemiSyncReplica(t.Context(), false); err != nil {
		t.Error(err)
	}
	restart(t, a)
	b.awaitReplication(t)
	if got := b.status(t, "Rpl_semi_sync_slave_status"); got != "OFF" {
		t.Errorf("it acknowledges again: %s", got)
	}
}
