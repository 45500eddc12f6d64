package mariadb

import (
	"errors"
	"strings"
	"testing"

	"github.com/zerokeeper/zero/agent/internal/database/core"
)

// TestSettingsKeepReplication restarts a primary and its replica with the printed settings, while no agent runs, and starts
// replication by hand: the primary has its history, and nothing waits for an acknowledgement that nobody gives.
func TestSettingsKeepReplication(t *testing.T) {
	t.Parallel()
	a, b, _ := servers(t)
	a.exec(t, "INSERT INTO app.t(v) VALUES (1)")
	caughtUp(t, a, b)
	before := a.value(t, "SELECT @@gtid_binlog_state")
	for _, n := range []*node{a, b} {
		n.kill()
		restart(t, n)
	}
	if after := a.value(t, "SELECT @@gtid_binlog_state"); after != before {
		t.Errorf("the primary had %s and has %q", before, after)
	}
	b.exec(t, "START SLAVE")
	a.exec(t, "SET GLOBAL read_only=0; INSERT INTO app.t(v) VALUES (2)")
	caughtUp(t, a, b)
	if b.rows(t) != "2" {
		t.Errorf("the replica has %s rows of 2", b.rows(t))
	}
}

func TestSettingsRefuse(t *testing.T) {
	for _, p := range []core.InitParams{{LogBin: "x\nread_only=0"}, {ReportHost: "a b"}, {ServerConf: "/x\ny"}} {
		if text, err := Settings(p); err == nil {
			t.Errorf("%+v: %s", p, text)
		}
	}
	if text, err := Settings(core.InitParams{LogBin: "binlog"}); err != nil || !strings.Contains(text, "\nlog_bin = binlog ") {
		t.Errorf("a new server has no binary log: %v\n%s", err, text)
	}
}

// TestReleaseApplier: a replica with a my.cnf that makes it a semi-sync source stands still, and both its threads say that they run.
func TestReleaseApplier(t *testing.T) {
	t.Parallel()
	a, b, _ := servers(t)
	b.exec(t, semiSyncSourceOn)
	a.exec(t, "INSERT INTO app.t(v) VALUES (1)")
	eventually(t, "the replica waits for itself", func() bool {
		return b.value(t, "SELECT COUNT(*) FROM information_schema.PROCESSLIST WHERE STATE LIKE 'Waiting for semi-sync ACK%'") != "0"
	})
	if err := b.server(t).ReleaseApplier(t.Context()); err != nil {
		t.Fatal(err)
	}
	caughtUp(t, a, b)
	if err := a.server(t).ReleaseApplier(t.Context()); !errors.Is(err, core.ErrNotReplica) {
		t.Errorf("of a primary: %v", err)
	}
}
