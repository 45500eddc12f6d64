package backups

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/hashicorp/go-hclog"

	"github.com/zerokeeper/zero/agent/backup"
	"github.com/zerokeeper/zero/agent/backup/crypt"
	"github.com/zerokeeper/zero/agent/backup/full"
	"github.com/zerokeeper/zero/agent/backup/restore"
	"github.com/zerokeeper/zero/agent/backup/store"
	"github.com/zerokeeper/zero/agent/clone"
	"github.com/zerokeeper/zero/agent/mariabackup"
	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/jepsen/fleet"
	"github.com/zerokeeper/zero/jepsen/testkit"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/gtid"
)

// lone is one server with the parts of an agent that rewind it. The test gives the keepers' orders.
type lone struct {
	*testing.T
	flavor  mysql.Flavor
	server  *testkit.Server
	db      *mysql.Server
	dir     string
	keys    *crypt.Keys // may be nil
	archive backup.Archive
	binlogs *backup.Binlogs
	backups *full.Backups

	password  atomic.Value // of zero's accounts
	recall    atomic.Value // ends the last loan of the server
	suspended atomic.Bool
	follows   atomic.Bool // the group is a standby
	needs     atomic.Pointer[[]api.BinlogNeed]
	reports   sync.Map // by id
	rewinder  *clone.Rewinder
	stop      func() // ends the rewinder
}

func (l *lone) params(localOnly bool) mysql.InitParams {
	password := l.password.Load().(string)
	return mysql.InitParams{
		Flavor:    l.flavor,
		AgentUser: "zero_agent", AgentPassword: password, ReplicationUser: "zero_repl", ReplicationHost: "127.0.0.%", ReplicationPassword: password, LocalOnly: localOnly,
	}
}

func (l *lone) setPassword(password string) {
	l.password.Store(password)
	text, err := mysql.InitSQL(l.params(false))
	must(l.T, err)
	l.sql(text)
}

func (l *lone) sql(statements ...string) {
	l.Helper()
	must(l.T, l.server.Exec(l.Context(), statements...))
}

func (l *lone) value(query string) string {
	l.Helper()
	text, err := l.server.Value(l.Context(), query)
	must(l.T, err)
	return text
}

func (l *lone) has(query, want string) {
	l.Helper()
	if got := l.value(query); got != want {
		l.Errorf("%s: got %q, want %q", query, got, want)
	}
}

func (l *lone) background(run func(context.Context)) (stop func()) {
	ctx, cancel := context.WithCancel(l.Context())
	var running sync.WaitGroup
	running.Go(func() { run(ctx) })
	stop = func() { cancel(); running.Wait() }
	l.Cleanup(stop)
	return stop
}

// newLone starts a server whose redo log, undo logs and binary log have directories of their own.
func newLone(t *testing.T) *lone { return newLoneOf(t, 1) }

func newLoneOf(t *testing.T, id uint32) *lone {
	fleet.Reserve(t, fleet.Light)
	testkit.NeedMaria(t)
	testkit.Need(t, "mariadb-backup")
	l := &lone{T: t, dir: t.TempDir()}
	for _, name := range []string{"redo", "undo", "logs", "far", "state", "storage"} {
		must(t, os.Mkdir(filepath.Join(l.dir, name), 0o700))
	}
	var err error
	l.server, err = testkit.NewServer(t.Context(), testkit.ServerConfig{ID: id, Args: []string{
		"--innodb-log-group-home-dir=" + l.dir + "/redo", "--innodb-undo-directory=" + l.dir + "/undo", "--innodb-undo-tablespaces=3",
		"--log-bin=" + l.dir + "/logs/bin", "--binlog-format=ROW", "--gtid-strict-mode", "--read-only", "--event-scheduler=ON",
		"--binlog-ignore-db=side", "--log-slave-updates",
	}})
	must(t, err)
	t.Cleanup(func() {
		must(t, mysql.Signal(l.server.DataDir(), syscall.SIGKILL))
		testkit.Eventually(t, "the server's end", func() bool { return !mysql.Runs(l.server.DataDir()) })
		must(t, l.server.Close())
	})
	must(t, os.Rename(l.server.DataDir()+"/ib_logfile0", l.dir+"/redo/ib_logfile0"))
	undo, err := filepath.Glob(l.server.DataDir() + "/undo00?") // MariaDB 11 installs three of them
	must(t, err)
	for _, file := range undo {
		must(t, os.Rename(file, l.dir+"/undo/"+filepath.Base(file)))
	}
	must(t, l.server.Start(t.Context()))
	l.setPassword("first")
	l.connect(true)
	l.background(l.binlogs.Run)
	l.background(l.backups.Run)
	l.open()
	return l
}

// connect makes the parts of an agent, and starts none.
func (l *lone) connect(primary bool) {
	t := l.T
	var err error
	password := func() (string, error) { return l.password.Load().(string), nil }
	l.db, err = mysql.New(mysql.Config{
		Address: l.server.Addr(), Socket: l.server.Socket(), User: "zero_agent", Password: password, ReplicationUser: "zero_repl", ReplicationPassword: password,
	})
	must(t, err)
	t.Cleanup(func() { must(t, l.db.Close()) })
	storage, err := store.Open(store.Config{Location: l.dir + "/storage"})
	must(t, err)
	l.archive = backup.Archive{Store: storage, Group: "g", Keys: l.keys}
	group := func() (string, error) { return "g", expect(!l.suspended.Load(), "the agent is suspended") }
	l.needs.Store(new([]api.BinlogNeed))
	l.binlogs, err = backup.New(backup.Config{
		Server: l.db, Group: group, Storage: storage, Keys: l.keys, Continuous: true, Dir: l.dir + "/state", Gap: func() { t.Error("the agent reports a gap") },
		Switching: func() bool { return false },
		Needs:     func(context.Context) ([]api.BinlogNeed, error) { return *l.needs.Load(), nil },
	})
	must(t, err)
	l.backups, err = full.New(full.Config{
		Server: l.db, Login: mariabackup.Login{Socket: l.server.Socket(), User: "zero_agent", Password: password}, Storage: storage, Dir: l.dir + "/state",
		Keys: l.keys, Group: func() (string, bool, error) { name, err := group(); return name, primary, err },
		Lend: func(ctx context.Context) (context.Context, func(), error) {
			ctx, recall := context.WithCancelCause(ctx)
			l.recall.Store(recall)
			return ctx, func() { recall(nil) }, nil
		},
		Report: func(r api.TaskReport) { l.reports.Store(r.ID, r) }, Logger: hclog.NewNullLogger(), Follows: l.follows.Load,
	})
	must(t, err)
}

// open starts the rewinder, as a starting agent does.
func (l *lone) open() {
	clones, err := clone.Open(clone.Config{
		StateDir: l.dir + "/state", Server: l.db, StartCommand: "exec '" + strings.Join(l.server.Command(), "' '") + "'",
		Accounts: func(bool) (string, error) { return mysql.InitSQL(l.params(true)) },
	})
	must(l.T, err)
	l.rewinder, err = clones.OpenRewinder(clone.RewindConfig{
		Binlogs: l.binlogs, Users: []string{"zero_agent", "zero_repl"}, Logger: hclog.New(&hclog.LoggerOptions{Output: l.Output()}),
		Suspend: func(context.Context, *api.Stamp) (func(), error) {
			l.suspended.Store(true)
			return func() { l.suspended.Store(false) }, nil
		},
		Admins: func() ([]string, error) { return []string{"root", "boss"}, nil },
		Repository: func(o api.BackupOrder) (backup.Archive, error) {
			storage, err := store.Open(store.Config{Location: o.Policy.Storage})
			return backup.Archive{Store: unwritable{storage, l.T}}, err
		},
		Admit: func(context.Context) error { return nil }, Abandoned: func() bool { return false },
		Report: func(r api.TaskReport, _ bool) { l.reports.Store(r.ID, r) },
	})
	must(l.T, err)
	l.stop = l.background(l.rewinder.Run)
}

// unwritable is another site's storage.
type unwritable struct {
	store.Store
	t *testing.T
}

func (s unwritable) Put(_ context.Context, key string, _ io.Reader) error {
	s.t.Errorf("%s is written to the other site's storage", key)
	return store.ErrDenied
}

// until waits for a phase or a state of a task.
func (l *lone) until(id, want string) (r api.TaskReport) {
	l.Helper()
	await(l.T, func() error {
		last, _ := l.reports.Load(id)
		r, _ = last.(api.TaskReport)
		return expect(r.Phase == want || r.State != "" && r.State != api.TaskRunning, "%s is not %s: %+v", id, want, r)
	})
	if r.Phase != want && r.State != want {
		l.Fatalf("%s is not %s: %+v", id, want, r)
	}
	return r
}

func (l *lone) position() string {
	position, err := gtid.Parse(l.value(l.server.SQL("SELECT @@gtid_binlog_pos")))
	must(l.T, err)
	return position.String()
}

// swapTo takes a rewind up to the keepers' decision. The statements run after the restore.
func (l *lone) swapTo(id, target string, late ...string) api.RewindOrder {
	l.Helper()
	l.sql("SET GLOBAL event_scheduler=OFF") // this agent does not manage events
	_, _, err := l.binlogs.SecureSet(l.Context(), gtid.Set{})
	must(l.T, err)
	request := api.RewindRestoreRequest{ID: id, HostGroup: "g", Target: api.RewindTarget{ToGTID: target}}
	if preview, err := l.rewinder.Inspect(l.Context(), request); err != nil || preview.Position != target ||
		!strings.Contains(fmt.Sprint(preview.Warnings), "binlog_ignore_db=side") {
		l.Fatalf("the plan: %+v, %v", preview, err)
	}
	must(l.T, l.rewinder.Restore(l.Context(), request))
	l.until(id, api.RewindRestored)
	l.sql(late...)
	order := api.RewindOrder{ID: id, HostGroup: "g", Past: l.position()}
	must(l.T, l.rewinder.Archive(l.Context(), order))
	l.until(id, api.RewindArchived)
	must(l.T, l.rewinder.Swap(l.Context(), order))
	l.until(id, api.RewindSwapped)
	return order
}

// The host has everything that makes a swap hard. The first rewind is cancelled after its swap, the second loses its agent
// there, and the third returns into the history that the second abandoned.
func TestRewinderOnOneServer(t *testing.T) {
	onlyLong(t)
	t.Parallel()
	const rows = "SELECT GROUP_CONCAT(n ORDER BY n) FROM app.t"
	l := newLone(t)
	l.sql("CREATE DATABASE app", "CREATE TABLE app.t (n INT PRIMARY KEY)", "INSERT INTO app.t VALUES (1)",
		"CREATE TABLE app.far (n INT) DATA DIRECTORY '"+l.dir+"/far'", "INSERT INTO app.far VALUES (1)",
		"CREATE EVENT app.runs ON SCHEDULE EVERY 1 DAY STARTS NOW() + INTERVAL 1 DAY DO SET @a=1")
	must(t, l.backups.Start("backup"))
	l.until("backup", api.TaskDone)
	l.sql("INSERT INTO app.t VALUES (2)", "CREATE EVENT app.dropped ON SCHEDULE EVERY 1 DAY STARTS NOW() + INTERVAL 1 DAY DO SET @a=1",
		"CREATE EVENT app.rests ON SCHEDULE EVERY 1 DAY DISABLE DO SET @a=1")
	target := l.position()
	l.sql("DROP EVENT app.dropped", "UPDATE app.far SET n=2", "SET gtid_domain_id=7", "INSERT INTO app.t VALUES (3)")
	l.setPassword("second")
	replication := "SELECT CONCAT(Host, Priv) FROM mysql.global_priv WHERE User='zero_repl'"
	account := l.value(replication)
	if _, err := l.rewinder.Inspect(t.Context(), api.RewindRestoreRequest{HostGroup: "g"}); !errors.Is(err, mysql.ErrEventsEnabled) {
		t.Errorf("a plan for a server that refuses the fence: %v", err)
	}

	order := l.swapTo("one", target, "INSERT INTO app.t VALUES (4)")
	l.has(rows, "1,2")
	must(t, l.rewinder.Cancel(t.Context(), order))
	l.until("one", api.TaskCancelled)
	l.has(rows, "1,2,3,4")
	l.has("SELECT n FROM app.far", "2")
	if left, _ := filepath.Glob(l.server.DataDir() + ".zero-clone/*"); len(left) > 0 || l.suspended.Load() {
		t.Errorf("the undo left %v, and the agent's suspension is %t", left, l.suspended.Load())
	}

	order = l.swapTo("two", target, "INSERT INTO app.t VALUES (5)")
	abandoned := order.Past
	l.stop()
	must(t, mysql.Signal(l.server.DataDir(), syscall.SIGKILL))
	testkit.Eventually(t, "the server's end", func() bool { return !mysql.Runs(l.server.DataDir()) })
	l.open()
	must(t, l.rewinder.Commit(t.Context(), order))
	must(t, l.rewinder.Cancel(t.Context(), order))
	done := l.until("two", api.TaskDone)
	l.has(rows, "1,2")
	l.has("SELECT n FROM app.far", "1")
	l.has(replication, account)
	l.has("SELECT GROUP_CONCAT(name, ' ', status ORDER BY name) FROM mysql.event", "dropped DISABLED,rests DISABLED,runs ENABLED")
	l.has("SELECT COUNT(*) FROM mysql.global_priv WHERE User='zero_rewind'", "0")
	l.has("SELECT @@gtid_current_pos", done.Position)
	if !strings.Contains(done.Error, "app.dropped") || strings.Contains(done.Error, "app.rests") || strings.Count(done.Position, ",") != 1 {
		t.Errorf("the outcome: %+v", done)
	}
	l.sql("OPTIMIZE TABLE app.far", "INSERT INTO app.t VALUES (6)")

	order = l.swapTo("three", abandoned, "INSERT INTO app.t VALUES (7)")
	must(t, l.rewinder.Commit(t.Context(), order))
	l.until("three", api.TaskDone)
	l.sql("INSERT INTO app.t VALUES (8)")
	l.has(rows, "1,2,3,4,5,8")
	if _, err := os.Stat(done.Location + "/app/t.ibd"); err != nil {
		t.Errorf("the old data of the earlier rewind: %v", err)
	}

	await(t, func() error {
		s, err := restore.Verify(t.Context(), l.archive)
		return expect(err == nil && len(s.Problems) == 0 && s.Backups[0].ToGTID == l.position(), "verify: %+v, %v", s, err)
	})
	second, err := mysql.ParseGTIDPos(order.Past)
	must(t, err)
	for want, target := range map[int64]restore.Target{6: {}, 4: {GTID: second}} {
		report, err := restore.Request{Archive: l.archive, Target: target}.Drill(t.Context(), l.dir)
		must(t, err)
		if text := fmt.Sprintf("%+v", report.Tables); !strings.Contains(text, fmt.Sprintf("Name:t Rows:%d}", want)) {
			t.Errorf("the drill to %v: %s", target.GTID, text)
		}
	}
}
