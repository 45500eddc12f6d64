package mariadb

import (
	"errors"
	"testing"
	"time"

	"github.com/zerokeeper/zero/agent/mysql/internal/core"
)

// TestStartSlaveAfterRepair: a failed drain has left GTIDs off, and the operator's START SLAVE must not fetch the relay log again.
func TestStartSlaveAfterRepair(t *testing.T) {
	t.Parallel()
	a, b, _ := servers(t)
	s := b.server(t)
	a.exec(t, "CREATE TABLE app.u (id INT PRIMARY KEY)")
	caughtUp(t, a, b)
	b.exec(t, "SET STATEMENT sql_log_bin = 0 FOR INSERT INTO app.u VALUES (1)")
	a.exec(t, "INSERT INTO app.u VALUES (1); INSERT INTO app.u VALUES (2)")
	hasReceived(t, a, b)
	eventually(t, "the duplicate key stops the applier", func() bool {
		r := must[core.State](t)(s.State(t.Context())).Replication
		return r.SQLRunning == "No" && r.SQLErrno != 0
	})
	if _, err := s.Drain(t.Context(), time.Minute); err == nil || errors.Is(err, core.ErrErrant) {
		t.Fatalf("a drain before the repair: %v", err)
	}
	a.exec(t, "INSERT INTO app.u VALUES (3)")
	b.exec(t, "SET STATEMENT sql_log_bin = 0 FOR DELETE FROM app.u; START SLAVE")
	eventually(t, "the relay log is applied, and the IO thread has connected or given up", func() bool {
		r := must[core.State](t)(s.State(t.Context())).Replication
		return b.value(t, "SELECT COUNT(*) >= 2 FROM app.u") == "1" && (r.IOErrno != 0 || r.SQLErrno != 0)
	})
	if _, err := s.Follow(t.Context(), a.source()); err != nil {
		t.Fatal(err)
	}
	caughtUp(t, a, b)
	if have := b.value(t, "SELECT GROUP_CONCAT(id ORDER BY id) FROM app.u"); have != "1,2,3" {
		t.Errorf("the replica has the rows %s", have)
	}
}
