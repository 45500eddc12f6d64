package mysql8

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/zerokeeper/zero/agent/internal/database/core"
	"github.com/zerokeeper/zero/jepsen/testkit"
	"github.com/zerokeeper/zero/transport/gtid"
)

func TestMySQLL2ChangeKeepsRelayLog(t *testing.T) {
	a, b, c := servers(t)
	b.exec("STOP REPLICA")
	b.do(b.SetDelay(t.Context(), 3600))
	b.do(b.Resume(t.Context()))
	c.exec("STOP REPLICA SQL_THREAD")
	a.insert(1, 2)
	a.delivers(b, c)
	received := b.stopReceiving()
	c.stopReceiving()
	_, err := c.Promote(t.Context(), permit{})
	refused(t, err, core.ErrRelayNotDrained)
	a.do(a.SemiSyncSource(t.Context(), false))
	a.purge() // only the relay logs have the writes now

	// An unrecorded replica keeps its delay and its relay log, under another name of the source.
	src := a.link().source
	src.Unrecorded = true
	if r := b.follow(src).Replication; r.SQLDelay != 3600 || r.GtidIOPos != received.GTID {
		t.Fatalf("%+v", r)
	}
	b.stopReceiving()
	a.insert(3)
	if got := b.drain(); got.Applied != received.GTID || got.GTID != received.GTID {
		t.Errorf("drained %+v, and had received %s", got, received.GTID)
	}
	b.has("1,2") // lifting the delay has fetched nothing
	if r := b.state().Replication; r.SQLDelay != 0 || r.IORunning != "No" || r.Err() != nil || r.SourceUser != replUser {
		t.Errorf("%+v", r)
	}
	c.follow(a.source())
	a.reaches(c)
	c.has("1,2,3")
}

func TestMySQLH1HalfATransactionDelaysNothing(t *testing.T) {
	a, b, c := servers(t)
	a.insert(1)
	a.reaches(b, c)
	whole := a.state().GTIDBinlogPos
	for _, r := range []*node{b, c} {
		l := a.link()
		r.exec("SET GLOBAL replica_net_timeout=60")
		r.follow(l.source)
		l.budget.Store(300_000)
	}
	a.do(a.SemiSyncSource(t.Context(), false))
	a.exec("INSERT INTO app.t WITH RECURSIVE n(i) AS (SELECT 100 UNION ALL SELECT i+1 FROM n WHERE i < 999) SELECT i, RANDOM_BYTES(1000) FROM n")
	for _, r := range []*node{b, c} {
		testkit.Eventually(t, "the applier has begun the half", func() bool { return r.value("SELECT @@global.gtid_owned") != "" })
		if st := r.state(); st.GTIDBinlogPos != whole || r.stopReceiving().GTID != whole {
			t.Errorf("the half counts: %+v", st)
		}
	}
	b.drain()
	b.promote() // STOP REPLICA would outlast the statement timeout
	c.follow(b.source())
	b.insert(100) // the half has locked this row
	b.reaches(c)
	c.has("1,100")
}

func TestMySQLBlockedApplier(t *testing.T) {
	a, b, c := servers(t)
	a.insert(1)
	a.reaches(b, c)
	run(t, "H10 the applier of a semi-sync source is released", func(t *testing.T) {
		c.exec("SET GLOBAL rpl_semi_sync_source_enabled=1")
		a.insert(2)
		c.awaitSessions(1, core.AckState+"%")
		c.do(c.ReleaseApplier(t.Context()))
		a.reaches(b, c)
	}, a, b, c)
	if strings.HasPrefix(a.state().Version, "8.0.") {
		a.exec("SET GLOBAL binlog_transaction_dependency_tracking=WRITESET")
	}
	b.exec("STOP REPLICA SQL_THREAD; SET GLOBAL replica_preserve_commit_order=0; START REPLICA SQL_THREAD")
	a.insert(3)
	a.reaches(b, c)
	rowHolder, bystander := b.login("app", "BEGIN", "SELECT * FROM app.t WHERE id=1 FOR SHARE"), b.login("app", "BEGIN", "SELECT * FROM app.t WHERE id=2")
	tableHolder, reader := c.login("boss", "FLUSH TABLES WITH READ LOCK"), c.login("app", "BEGIN", "SELECT * FROM app.t")
	a.exec("UPDATE app.t SET v='x' WHERE id=1")
	a.insert(4)
	a.delivers(b, c)
	run(t, "L10 a set with a hole is not complete", func(t *testing.T) {
		testkit.Eventually(t, "the later transaction is applied", func() bool { return b.value("SELECT COUNT(*) FROM app.t WHERE id=4") == "1" })
		// One tick of an applier's processor time counts as work, and that answer names no lock.
		testkit.Await(t, "the refusal names the lock's holder", func(context.Context) error {
			err := b.WaitPosition(t.Context(), a.state().GTIDBinlogPos, core.LeastWait)
			refused(t, err, core.ErrPositionTimeout)
			if !strings.Contains(err.Error(), "row lock), which may be held by session") {
				return err
			}
			return nil
		})
		refused(t, b.StandBy(t.Context()), core.ErrRelayNotDrained)
	}, a, b, c)
	run(t, "H8 a wait without time ends", func(t *testing.T) {
		refused(t, b.WaitPosition(t.Context(), a.state().GTIDBinlogPos, 0), core.ErrPositionTimeout)
	}, a, b, c)
	run(t, "H10 only the holder of a lock is killed", func(t *testing.T) {
		c.stopReceiving()
		if tableHolder.try("DO 1") != nil {
			t.Error("stopping the receiver has killed a session")
		}
		drained := make(chan error, 1)
		go func() { _, err := c.Drain(t.Context(), patience); drained <- err }()
		b.drain()
		c.do(finished(t, drained))
		if rowHolder.try("DO 1") == nil || tableHolder.try("DO 1") == nil || bystander.try("DO 1") != nil || reader.try("DO 1") != nil {
			t.Error("a holder lives, or another session was killed")
		}
	}, a, b, c)
	run(t, "H10 a backup lock delays no promotion", func(t *testing.T) {
		backup := c.login("boss", "LOCK INSTANCE FOR BACKUP")
		_, err := c.Promote(t.Context(), permit{})
		c.do(err)
		testkit.Eventually(t, "the source is dropped", func() bool {
			return c.value("SELECT COUNT(*) FROM performance_schema.replication_connection_configuration") == "0"
		})
		if backup.try("DO 1") != nil {
			t.Error("the backup was killed")
		}
	}, a, b, c)
}

// TestMySQLRelayLogSurvivesACrash also tears the end of the relay log.
func TestMySQLRelayLogSurvivesACrash(t *testing.T) {
	a, b, _ := servers(t)
	b.exec("STOP REPLICA SQL_THREAD")
	a.insert(1)
	whole := a.state().GTIDBinlogPos
	a.insert(2)
	a.delivers(b)
	atStart := b.state().GTIDSlavePos
	files := must[[]string](t)(filepath.Glob(b.value("SELECT @@relay_log_basename") + ".0*"))
	b.proc.Kill()
	last := files[len(files)-1]
	succeed(t, os.Truncate(last, must[os.FileInfo](t)(os.Stat(last)).Size()-10))
	succeed(t, b.proc.Start(t.Context()))

	if !must[bool](t)(b.Crashed(t.Context())) || must[bool](t)(a.Crashed(t.Context())) {
		t.Error("the crash is not seen, or one is seen on the primary")
	}
	if got := b.stopReceiving(); got.GTID != whole || got.Applied != atStart {
		t.Errorf("%+v, want %s received and %s applied", got, whole, atStart)
	}
	b.do(b.Resume(t.Context()))
	a.reaches(b)
	b.has("1,2")

	b.exec("FLUSH STATUS", "FLUSH BINARY LOGS") // the first takes a GTID
	if got := must[gtid.Set](t)(b.SetAtStart(t.Context())); got.String() != a.state().GTIDBinlogPos || b.state().GTIDSlavePos == got.String() {
		t.Errorf("at the start: %s, now: %s", got, b.state().GTIDSlavePos)
	}
}
