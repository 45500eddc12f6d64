package mariadb

import (
	"context"
	"errors"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/zerokeeper/zero/agent/internal/database/core"
)

func TestHarmless(t *testing.T) {
	for text, want := range map[string]bool{
		"FLUSH PRIVILEGES": true, "flush hosts": true, "use `shop`; FLUSH TABLES `t`": true, "/* cron */ flush\nstatus": true,
		"INSERT INTO t VALUES ('FLUSH x')": false, "use `flush `; DROP TABLE t": false, "/*!50000 DROP TABLE t */ FLUSH HOSTS": false,
		"/*M! DROP TABLE t */ FLUSH HOSTS": false, "FLUSHED": false, "": false,
	} {
		if core.Harmless.MatchString(text) != want {
			t.Errorf("%q: harmless is not %t", text, want)
		}
	}
}

// state is what a source has, as a replica's agent asks for it.
func (n *node) state(t *testing.T) string {
	t.Helper()
	return must[core.GTIDState](t)(must[core.State](t)(n.server(t).State(t.Context())).Executed()).String()
}

// A FLUSH on a replica, as error 1129 advises: the next write of the primary ends replication.
func TestTakeBackFlush(t *testing.T) {
	t.Parallel()
	a, b, c := servers(t)
	a.exec(t, "INSERT INTO app.t(v) VALUES (1)")
	caughtUp(t, a, b, c)
	s := b.server(t)
	if must[core.State](t)(s.State(t.Context())).OwnWrites() {
		t.Error("a replica that wrote nothing is said to have written")
	}
	b.exec(t, "FLUSH HOSTS; FLUSH PRIVILEGES")
	a.exec(t, "INSERT INTO app.t(v) VALUES (2)")
	eventually(t, "replication stands still", func() bool {
		r := must[core.State](t)(s.State(t.Context())).Replication
		return r.SQLErrno == core.NumGTIDOrder && r.GtidIOPos == a.value(t, "SELECT @@gtid_binlog_pos")
	})
	if !must[core.State](t)(s.State(t.Context())).OwnWrites() {
		t.Error("what it wrote itself is not seen")
	}
	before, refusal := b.state(t), errors.New("the files cannot be kept")
	s.BeforeReset(func(context.Context, []string, core.GTIDState) error { return refusal })
	if err := s.TakeBack(t.Context(), a.state(t)); !errors.Is(err, refusal) || b.state(t) != before {
		t.Fatalf("%v, and the state went from %s to %s", err, before, b.state(t))
	}
	refusal = nil
	if err := s.TakeBack(t.Context(), a.state(t)); err != nil {
		t.Fatal(err)
	}
	caughtUp(t, a, b)
	if b.state(t) != a.state(t) || b.value(t, "SELECT @@gtid_binlog_state") != a.value(t, "SELECT @@gtid_binlog_state") {
		t.Errorf("the replica has %s, its source %s", b.state(t), a.state(t))
	}
	// It can be the primary, and the others follow it.
	a.exec(t, "SET GLOBAL read_only=1")
	must[core.Promoted](t)(s.Promote(t.Context(), free{}))
	for _, n := range []*node{a, c} {
		src := b.source()
		src.GTIDState = b.state(t)
		must[core.Following](t)(n.server(t).Follow(t.Context(), src))
	}
	b.exec(t, "INSERT INTO app.t(v) VALUES (3)")
	caughtUp(t, b, a, c)
}

// TestFailoverAfterFlush: a FLUSH has stopped each replica at another transaction, and the primary dies before anybody asks it.
// The candidate is a former primary, so it has GTIDs of its own that must stay.
func TestFailoverAfterFlush(t *testing.T) {
	t.Parallel()
	a, b, c := servers(t)
	a.exec(t, "SET SESSION server_id=9; INSERT INTO app.t(v) VALUES (0); SET SESSION server_id=@@global.server_id")
	a.exec(t, "INSERT INTO app.t(v) VALUES (1)")
	caughtUp(t, a, b, c)
	b.exec(t, "SET GLOBAL server_id=9")
	for _, n := range []*node{c, b} {
		caughtUp(t, a, n)
		n.exec(t, "FLUSH HOSTS; FLUSH PRIVILEGES")
		a.exec(t, "INSERT INTO app.t(v) VALUES (2)")
		awaitErrant(t, n.server(t))
	}
	hasReceived(t, a, b)
	hasReceived(t, a, c)
	want := a.state(t)
	a.kill()

	s := b.server(t)
	must[core.Received](t)(s.Drain(t.Context(), time.Minute))
	if got := b.state(t); got != want {
		t.Errorf("the candidate has %s, and the primary had %s", got, want)
	}
	must[core.Promoted](t)(s.Promote(t.Context(), free{}))
	follower := c.server(t, func(cfg *core.Config) { cfg.KeptRelayLog = filepath.Join(t.TempDir(), "kept.json") })
	eventually(t, "the other replica follows", func() bool {
		_, err := follower.Follow(t.Context(), b.source())
		if _, applying := errors.AsType[*core.PositionTimeoutError](err); err != nil && !applying {
			t.Fatal(err)
		}
		return err == nil
	})
	b.exec(t, "INSERT INTO app.t(v) VALUES (3)")
	caughtUp(t, b, c)
	for _, n := range []*node{b, c} {
		if n.rows(t) != "5" {
			t.Errorf("server %d has %s rows of 5", n.id, n.rows(t))
		}
	}
}

// TestDrainKeepsLocalRows: a local write with data is no FLUSH, and stays in the binary log.
func TestDrainKeepsLocalRows(t *testing.T) {
	t.Parallel()
	a, b, _ := servers(t)
	b.exec(t, "FLUSH HOSTS; INSERT INTO app.t(id, v) VALUES (1000, 9)")
	a.exec(t, "INSERT INTO app.t(v) VALUES (1)")
	hasReceived(t, a, b)
	before := b.state(t)
	if _, err := b.server(t).Drain(t.Context(), time.Minute); !errors.Is(err, core.ErrErrant) || b.state(t) != before {
		t.Errorf("%v, and the state went from %s to %s", err, before, b.state(t))
	}
}

// The same between the fence of a planned switch and the time at which the old primary follows, which also a sibling heard.
func TestTakeBackAfterFence(t *testing.T) {
	t.Parallel()
	a, b, c := servers(t)
	a.exec(t, "INSERT INTO app.t(v) VALUES (1); SET GLOBAL read_only=1")
	caughtUp(t, a, b, c)
	must[core.Promoted](t)(b.server(t).Promote(t.Context(), free{}))
	a.exec(t, "FLUSH PRIVILEGES")
	caughtUp(t, a, c)
	b.exec(t, "SET GLOBAL rpl_semi_sync_master_enabled=0; INSERT INTO app.t(v) VALUES (2)") // nobody could acknowledge it
	for _, n := range []*node{a, c} {
		s, src := n.server(t), b.source()
		if _, err := s.Follow(t.Context(), src); !errors.Is(err, core.ErrErrant) {
			t.Fatalf("server %d follows with a transaction of its own: %v", n.id, err)
		}
		// The IO thread reports its error before it ends. Until then TakeBack counts only the server's own writes.
		eventually(t, "the IO thread ends", func() bool { return must[core.State](t)(s.State(t.Context())).Replication.IORunning == "No" })
		if err := s.TakeBack(t.Context(), b.state(t)); err != nil {
			t.Fatalf("server %d: %v", n.id, err)
		}
		must[core.Following](t)(s.Follow(t.Context(), src))
	}
	b.exec(t, "INSERT INTO app.t(v) VALUES (3)")
	caughtUp(t, b, a, c)
	for _, n := range []*node{a, c} {
		if n.rows(t) != "3" {
			t.Errorf("server %d has %s rows of 3", n.id, n.rows(t))
		}
	}
}

func TestTakeBackRefusesData(t *testing.T) {
	t.Parallel()
	for statement, want := range map[string]string{
		"FLUSH HOSTS; INSERT INTO app.t(v) VALUES (9)":                        "changes rows",
		"TRUNCATE TABLE `app`.`t`":                                            "TRUNCATE TABLE",
		"CREATE USER hidden@localhost IDENTIFIED BY 'topsecret'; FLUSH HOSTS": "CREATE USER",
	} {
		a, b, _ := servers(t)
		b.exec(t, statement)
		before := b.value(t, "SELECT @@gtid_binlog_state")
		err := b.server(t).TakeBack(t.Context(), a.state(t))
		if !errors.Is(err, core.ErrErrantData) || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "hidden") {
			t.Errorf("%s: %v", want, err)
		}
		if after := b.value(t, "SELECT @@gtid_binlog_state"); after != before {
			t.Errorf("%s: the binary log was %s and is %s", want, before, after)
		}
		b.exec(t, "SET SESSION sql_log_bin=0; DROP USER IF EXISTS hidden@localhost")
	}
}

// A restarted or cloned replica logs this statement at the first read of the table.
func TestTakeBackEmptiedMemoryTable(t *testing.T) {
	t.Parallel()
	a, b, _ := servers(t)
	a.exec(t, "CREATE TABLE app.`m-ü` (n INT) ENGINE=MEMORY")
	caughtUp(t, a, b)
	b.exec(t, "TRUNCATE TABLE `app`.`m-ü`")
	if err := b.server(t).TakeBack(t.Context(), a.state(t)); err != nil {
		t.Fatal(err)
	}
	a.exec(t, "DROP TABLE app.`m-ü`")
	caughtUp(t, a, b)
}
