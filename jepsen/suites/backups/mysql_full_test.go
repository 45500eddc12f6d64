package backups

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/zerokeeper/zero/agent/backup/full"
	"github.com/zerokeeper/zero/agent/backup/restore"
	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/jepsen/fleet"
	"github.com/zerokeeper/zero/jepsen/testkit"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/durable"
	"github.com/zerokeeper/zero/transport/gtid"
)

// newLoneMySQL starts a writable MySQL server, whose undo logs, redo log and binary log have directories of their own.
func newLoneMySQL(t *testing.T, id uint32, primary bool) *lone {
	return newLoneMySQLOf(t, testkit.MySQL(), id, primary)
}

func newLoneMySQLOf(t *testing.T, programs testkit.Programs, id uint32, primary bool) *lone {
	fleet.Reserve(t, fleet.Standard)
	testkit.NeedMySQL(t)
	l := &lone{T: t, flavor: mysql.MySQL, dir: t.TempDir()}
	for _, name := range []string{"redo", "undo", "logs", "far", "state", "storage"} {
		must(t, os.Mkdir(filepath.Join(l.dir, name), 0o700))
	}
	var err error
	l.server, err = testkit.NewServer(t.Context(), testkit.ServerConfig{ID: id, Programs: programs, Args: []string{
		"--innodb-log-group-home-dir=" + l.dir + "/redo", "--innodb-undo-directory=" + l.dir + "/undo", "--innodb-directories=" + l.dir + "/far",
		"--log-bin=" + l.dir + "/logs/bin", "--gtid-mode=ON", "--enforce-gtid-consistency", "--super-read-only", "--binlog-ignore-db=side",
		"--loose-rpl-semi-sync-source-timeout=3600000", "--div-precision-increment=7",
	}})
	must(t, err)
	t.Cleanup(func() {
		must(t, mysql.Signal(l.server.DataDir(), syscall.SIGKILL))
		testkit.Eventually(t, "the server's end", func() bool { return !mysql.Runs(l.server.DataDir()) })
		must(t, l.server.Close())
	})
	for name, dir := range map[string]string{"#innodb_redo": "redo", "undo_001": "undo", "undo_002": "undo"} {
		must(t, os.Rename(filepath.Join(l.server.DataDir(), name), filepath.Join(l.dir, dir, name)))
	}
	must(t, l.server.Start(t.Context()))
	l.setPassword("first")
	l.connect(primary)
	return l
}

// replicate makes l a read-only replica that acknowledges nothing.
func (l *lone) replicate(primary *lone) {
	must(l.T, l.server.Follow(l.Context(), primary.server.Instance, testkit.Account{User: "zero_repl", Password: "first"}))
	l.sql("STOP REPLICA", "SET GLOBAL rpl_semi_sync_replica_enabled=0", "START REPLICA")
}

// backupFails checks the message, and that the backup leaves neither a manifest nor a local copy.
func (l *lone) backupFails(id string, texts ...string) {
	l.Helper()
	failure := l.until(id, api.TaskFailed).Error
	for _, text := range texts {
		must(l.T, expect(strings.Contains(failure, text), "want %q: %s", text, failure))
	}
	m, err := full.Newest(l.Context(), l.archive)
	must(l.T, expect(m.ID == "" && err == nil, "the storage has %+v: %v", m, err))
	_, err = os.Stat(l.server.DataDir() + ".zero-backup")
	must(l.T, expect(errors.Is(err, os.ErrNotExist), "the local copy: %v", err))
}

func (l *lone) awaitValue(query, want string) {
	l.Helper()
	await(l.T, func() error {
		got, err := l.server.Value(l.Context(), query)
		return expect(got == want, "%s: got %q, want %q: %v", query, got, want, err)
	})
}

const runningClones = "SELECT COUNT(*) FROM performance_schema.threads WHERE processlist_info LIKE 'CLONE LOCAL%'"

// No agent runs here, so nothing mends what the test breaks.
func TestMySQLFullBackupRefusals(t *testing.T) {
	fleet.Variant(t, "TestMySQLBackups")
	t.Parallel()
	primary, replica := newLoneMySQL(t, 1, true), newLoneMySQL(t, 2, false)
	primary.sql("SET GLOBAL read_only=0", "CREATE DATABASE app", "CREATE TABLE app.t (n INT PRIMARY KEY)")
	replica.replicate(primary)
	stop := primary.background(primary.backups.Run)
	replica.background(replica.backups.Run)

	t.Log("L12: CLONE would copy other engines' tables empty")
	primary.sql("CREATE TABLE app.`old ü` (n INT) ENGINE=MyISAM", "CREATE TABLE app.volatile (n INT) ENGINE=MEMORY")
	must(t, primary.backups.Start("engines"))
	primary.backupFails("engines", "those of app.old ü (MyISAM): run")
	primary.sql("DROP TABLE app.`old ü`, app.volatile")

	primary.sql("SET sql_log_bin=0", "CREATE TABLE app.far (n INT) DATA DIRECTORY '"+primary.dir+"/far'")
	must(t, primary.backups.Start("outside"))
	primary.backupFails("outside", "outside the data directory", "far/app/far.ibd")
	primary.sql("SET sql_log_bin=0", "DROP TABLE app.far")

	t.Log("P3: the replica shows a row that the primary hides")
	primary.sql("SET GLOBAL rpl_semi_sync_source_enabled=1")
	committed := make(chan error, 1)
	go func() { _, err := primary.server.DB().Exec("INSERT INTO app.t VALUES (1)"); committed <- err }()
	replica.awaitValue("SELECT COUNT(*) FROM app.t", "1")
	must(t, replica.backups.Start("hidden"))

	t.Log("H9: CLONE waits behind that commit, and gives way to a switch")
	must(t, primary.backups.Start("waits"))
	primary.awaitValue(runningClones, "1")
	primary.recall.Load().(context.CancelCauseFunc)(errors.New("gave way to a switch"))
	primary.backupFails("waits", "gave way to a switch")
	primary.has(runningClones, "0")

	t.Log("a cancelled backup ends its CLONE")
	must(t, primary.backups.Start("unwanted"))
	primary.awaitValue(runningClones, "1")
	must(t, primary.backups.Cancel("unwanted"))
	primary.until("unwanted", api.TaskCancelled)
	primary.has(runningClones, "0")

	t.Log("the next agent ends the CLONE of a killed one, and removes its copy")
	stop()
	left := filepath.Join(primary.dir, "left")
	must(t, errors.Join(os.Mkdir(left, 0o700), durable.WriteJSON(primary.dir+"/state/full-backup-copy.json", left)))
	orphan := make(chan error, 1)
	go func() { orphan <- primary.asAgent("CLONE LOCAL DATA DIRECTORY = '" + left + "/data'") }()
	primary.awaitValue(runningClones, "1")
	primary.background(primary.backups.Run)
	await(t, func() error { _, err := os.Stat(left); return expect(errors.Is(err, os.ErrNotExist), "%s stays", left) })
	must(t, expect(<-orphan != nil, "the orphan has ended by itself"))

	replica.backupFails("hidden", "which the primary does not show")
	primary.sql("SET GLOBAL rpl_semi_sync_source_enabled=0")
	must(t, <-committed)
	must(t, replica.backups.Start("shown"))
	if done := replica.until("shown", api.TaskDone); done.Position != primary.position() {
		t.Errorf("the backup is at %s, the primary at %s", done.Position, primary.position())
	}
}

// Each target is drilled or read. The backup is taken under load, and the table has no key, so a repeated transaction would show.
func TestMySQLRestoreTargets(t *testing.T) {
	onlyLong(t)
	l := newLoneMySQL(t, 1, true)
	l.background(l.binlogs.Run)
	l.background(l.backups.Run)
	l.sql("SET GLOBAL read_only=0", "CREATE DATABASE app", "CREATE TABLE app.t (n INT)")
	var stops []func()
	for range 4 {
		stops = append(stops, l.background(func(ctx context.Context) {
			for ctx.Err() == nil {
				_, _ = l.server.DB().Exec("INSERT INTO app.t VALUES (1)") // the count below tells what arrived
			}
		}))
	}
	must(t, l.backups.Start("backup"))
	base := l.until("backup", api.TaskDone).Position
	for _, stop := range stops {
		stop()
	}
	l.sql("FLUSH BINARY LOGS", "SET binlog_transaction_compression=ON", "INSERT INTO app.t VALUES (2), (3)", "CREATE USER reader", "FLUSH PRIVILEGES")
	if !strings.HasPrefix(l.value("SELECT @@version"), "8.0.") {
		l.sql("SET gtid_next='AUTOMATIC:blue'", "INSERT INTO app.t VALUES (4)")
	}
	tagged, rows := l.position(), l.value("SELECT COUNT(*) FROM app.t")
	second := (&scene{T: t}).nextSecond()
	l.sql("DELETE FROM app.t WHERE n = 1")
	accident := l.value("SELECT GTID_SUBTRACT(@@gtid_executed, '" + tagged + "')")
	l.sql("XA START 'x'", "INSERT INTO app.t VALUES (5)", "XA END 'x'", "XA PREPARE 'x'", "XA COMMIT 'x'")
	l.secure()

	drill := func(name string, target restore.Target, position, rows string, options ...string) {
		t.Helper()
		report, err := restore.Request{Archive: l.archive, Target: target, Options: options}.Drill(t.Context(), l.dir)
		if err != nil || report.Position != position || rows != "" && fmt.Sprint(report.Tables) != "[{app t "+rows+"}]" {
			t.Errorf("%s: want %s rows at %s: %+v, %v", name, rows, position, report, err)
		}
		t.Logf("%s: %d transactions in %.1f s; needs %s", name, report.Transactions, report.Seconds, report.Settings)
	}
	var toGTID, before, toBase restore.Target
	must(t, errors.Join(toGTID.SetGTID(tagged), before.SetBefore(accident), toBase.SetGTID(base)))
	drill("to the end", restore.Target{}, l.position(), l.value("SELECT COUNT(*) FROM app.t"))
	drill("to a tagged GTID", toGTID, tagged, rows, "--replica-parallel-workers=4")
	drill("before a GTID", before, tagged, rows)
	drill("to a time", restore.Target{Time: parseTime(t, second)}, tagged, rows)
	drill("to the backup", toBase, base, "")

	l.sql("SET sql_log_bin=0", "CREATE TABLE app.unlogged (n INT)", "SET sql_log_bin=1", "INSERT INTO app.unlogged VALUES (1)")
	l.secure()
	for _, workers := range []string{"0", "1"} {
		_, err := restore.Request{Archive: l.archive, Options: []string{"--replica-parallel-workers=" + workers}}.Drill(t.Context(), l.dir)
		if !errors.Is(err, restore.ErrReplay) || !strings.Contains(err.Error(), "app.unlogged") {
			t.Errorf("a write to a table that no log has: %v", err)
		}
	}
}

// The first rewind is cancelled after its swap, the second is committed, and the third returns into the history that the second abandoned.
func TestMySQLRewinderOnOneServer(t *testing.T) {
	onlyLong(t)
	const rows = "SELECT GROUP_CONCAT(n ORDER BY n) FROM app.t"
	const daily = " ON SCHEDULE EVERY 1 DAY STARTS NOW() + INTERVAL 1 DAY DO SET @a=1"
	l, old := newLoneMySQL(t, 1, true), newLoneMySQL(t, 2, false)
	l.background(l.binlogs.Run)
	l.background(l.backups.Run)
	l.open()
	old.replicate(l)
	l.sql("SET GLOBAL read_only=0", "CREATE DATABASE app", "CREATE TABLE app.t (n INT PRIMARY KEY)", "INSERT INTO app.t VALUES (1)", "CREATE EVENT app.runs"+daily)
	must(t, l.backups.Start("backup"))
	l.until("backup", api.TaskDone)
	l.sql("INSERT INTO app.t VALUES (2)", "CREATE EVENT app.dropped"+daily, "CREATE EVENT app.later"+daily)
	target := l.position()
	l.sql("DROP EVENT app.dropped", "INSERT INTO app.t VALUES (3)", "SET sql_log_bin=0", "CREATE USER zero_repl@elsewhere")
	uuid := l.value("SELECT @@server_uuid")

	order := l.swapTo("one", target, "INSERT INTO app.t VALUES (4)")
	l.has(rows, "1,2")
	await(t, func() error {
		status, err := old.server.ReplicaStatus(t.Context())
		return expect(status["Last_IO_Errno"] == "13114", "the server does not refuse the old replica: %v, %v", status, err)
	})
	must(t, l.rewinder.Cancel(t.Context(), order))
	l.until("one", api.TaskCancelled)
	l.has(rows, "1,2,3,4")
	l.has("SELECT @@server_uuid", uuid)

	order = l.swapTo("two", target, "SET GLOBAL read_only=0", "INSERT INTO app.t VALUES (5)")
	abandoned := order.Past
	must(t, l.rewinder.Commit(t.Context(), order))
	done := l.until("two", api.TaskDone)
	l.has(rows, "1,2")
	l.has("SELECT @@server_uuid = '"+uuid+"'", "0")
	l.has("SELECT GROUP_CONCAT(host ORDER BY host) FROM mysql.user WHERE user = 'zero_repl'", "127.0.0.%,elsewhere")
	l.has("SELECT GROUP_CONCAT(event_name, ' ', status, ' ', definer ORDER BY event_name) FROM information_schema.events",
		"dropped DISABLED root@localhost,later ENABLED root@localhost,runs ENABLED root@localhost")
	if !strings.Contains(done.Error, "app.dropped") || done.Position != l.position() {
		t.Errorf("the outcome: %+v", done)
	}
	l.sql("SET GLOBAL read_only=0", "INSERT INTO app.t VALUES (6)")
	l.verified()

	order = l.swapTo("three", abandoned, "INSERT INTO app.t VALUES (7)")
	must(t, l.rewinder.Commit(t.Context(), order))
	l.until("three", api.TaskDone)
	l.sql("SET GLOBAL read_only=0", "INSERT INTO app.t VALUES (8)")
	l.has(rows, "1,2,3,4,5,8")
	l.verified()
	var second restore.Target
	must(t, second.SetGTID(order.Past))
	for want, target := range map[int]restore.Target{6: {}, 4: second} {
		report, err := restore.Request{Archive: l.archive, Target: target}.Drill(t.Context(), l.dir)
		if err != nil || fmt.Sprint(report.Tables) != fmt.Sprintf("[{app t %d}]", want) {
			t.Errorf("the drill to %q: %+v, %v", target.GTIDText(), report, err)
		}
	}
}

func (l *lone) secure() {
	l.Helper()
	_, _, err := l.binlogs.SecureSet(l.Context(), gtid.Set{})
	must(l.T, err)
}

// verified waits until the first backup leads to the server's position.
func (l *lone) verified() {
	l.Helper()
	await(l.T, func() error {
		s, err := restore.Verify(l.Context(), l.archive)
		return expect(err == nil && len(s.Problems) == 0 && s.Backups[0].ToGTID == l.position(), "verify: %+v, %v", s, err)
	})
}

func (l *lone) asAgent(statement string) error {
	db, err := sql.Open("mysql", "zero_agent:first@unix("+l.server.Socket()+")/")
	if err != nil {
		return err
	}
	defer db.Close()
	_, err = db.ExecContext(l.Context(), statement)
	return err
}

func parseTime(t *testing.T, text string) time.Time {
	at, err := time.Parse(time.RFC3339, text)
	must(t, err)
	return at
}
