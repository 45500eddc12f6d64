package mariadb

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/zerokeeper/zero/agent/internal/database/core"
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

// TestRelayLogAfterRolledBackCommits: crash recovery has taken back a transaction that the replica had applied.
func TestRelayLogAfterRolledBackCommits(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct{ name, stop, next, received string }{
		{"the relay log still has it", "STOP SLAVE SQL_THREAD", "DO 1", "0-1-3"},
		{"the relay log begins after it", "STOP SLAVE; START SLAVE IO_THREAD", "DO 1", "0-1-1"},
		{"the source leaves out numbers", "STOP SLAVE SQL_THREAD", "SET gtid_seq_no = 9", "0-1-9"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			a, b, _ := servers(t)
			s := b.server(t)
			a.exec(t, "INSERT INTO app.t(v) VALUES (1); INSERT INTO app.t(v) VALUES (2)")
			caughtUp(t, a, b)
			b.exec(t, tc.stop)
			a.exec(t, tc.next+"; INSERT INTO app.t(v) VALUES (3)")
			hasReceived(t, a, b)
			b.exec(t, "STOP SLAVE")
			if tc.next == "DO 1" { // a real crash does this only by chance
				b.exec(t, "SET STATEMENT sql_log_bin = 0 FOR DELETE FROM app.t WHERE v = 2; RESET MASTER; SET GLOBAL gtid_slave_pos = '0-1-1'")
			}
			if rec := must[core.Received](t)(s.StopReceiving(t.Context())); rec.GTID != tc.received {
				t.Errorf("%+v, want %s", rec, tc.received)
			}
			must[core.Following](t)(s.Follow(t.Context(), a.source()))
			caughtUp(t, a, b)
			if have := b.value(t, "SELECT GROUP_CONCAT(v ORDER BY v) FROM app.t"); have != "1,2,3" {
				t.Errorf("the replica has the rows %s", have)
			}
		})
	}
}

func TestGapBeforeRelayLog(t *testing.T) {
	for _, tc := range []struct {
		name, log string // Gtid_list events in brackets, and transactions
		skips     bool
	}{
		{"no gap", "0-1-6 2-1-4", false},
		{"the list names a missing transaction", "[0-1-2] [0-1-6] 0-1-7", true},
		{"in the second domain", "[0-1-5,2-1-4] 0-1-6 2-1-5", true},
		{"the earlier file is purged", "0-1-7", true},
		{"numbers left out after a list", "[0-2-1,0-1-5] 0-1-9 7-1-9", false},
		{"numbers left out after an applied transaction", "0-1-5 0-1-9", false},
		{"numbers left out later", "0-1-6 [0-1-6] 0-1-9", false},
		{"numbers left out by SkipSequence", "0-1-1000000006", false},
	} {
		applied := must[core.GTIDPos](t)(core.ParseGTIDPos("0-1-5,2-1-3"))
		g := groupReader{applied: applied, got: applied}
		for text := range strings.FieldsSeq(tc.log) {
			events := []core.Record{{"Event_type": "Gtid", "Info": "BEGIN GTID " + text}, {"Event_type": "Xid"}}
			if text[0] == '[' {
				events = []core.Record{{"Event_type": "Gtid_list", "Info": text}}
			}
			for _, event := range events {
				if err := g.event("relay.000001", event); err != nil {
					t.Fatal(err)
				}
			}
		}
		if g.skips != tc.skips {
			t.Errorf("%s: skips is %v", tc.name, g.skips)
		}
	}
}
