package binlogcut

import (
	"bytes"
	"context"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/zerokeeper/zero/agent/backup/binlog"
	"github.com/zerokeeper/zero/agent/internal/atrest"
	"github.com/zerokeeper/zero/agent/internal/rolestate"
	"github.com/zerokeeper/zero/agent/internal/shutdown"
	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/jepsen/testkit"
	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/gtid"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// lone is a real MySQL server without replicas, so that every commit waits while semi-sync is on.
type lone struct {
	t       *testing.T
	server  *testkit.Server
	keyring string
	clients sync.WaitGroup
}

func newLone(t *testing.T, programs testkit.Programs, keyring string, options ...string) *lone {
	simnet.RealTime(t, "a MySQL server")
	options = append(options, "--log-bin=bin", "--gtid-mode=ON", "--enforce-gtid-consistency", "--sync-binlog=1", "--innodb-flush-log-at-trx-commit=1",
		"--plugin-load-add=semisync_source.so", "--loose-rpl-semi-sync-source-timeout=3600000")
	l := &lone{t: t, server: testkit.StartServer(t, testkit.ServerConfig{Programs: programs, Args: options}), keyring: keyring}
	l.server.DB().SetMaxIdleConns(0) // the tests set session variables
	t.Cleanup(l.crash)
	l.exec("CREATE DATABASE app; CREATE TABLE app.t (v VARCHAR(20) PRIMARY KEY); INSERT INTO app.t VALUES ('acknowledged')")
	return l
}

func (l *lone) exec(statements string) {
	l.t.Helper()
	must(l.t, l.server.Exec(l.t.Context(), statements))
}

func (l *lone) value(query string) string {
	l.t.Helper()
	v, err := l.server.Value(l.t.Context(), query)
	must(l.t, err)
	return v
}

func (l *lone) executed() gtid.Set {
	set, err := gtid.Parse(l.value("SELECT @@gtid_executed"))
	must(l.t, err)
	return set
}

func (l *lone) path(name string) string { return filepath.Join(l.server.DataDir(), name) }

func (l *lone) lastLog() string {
	path, err := shutdown.LastLog(l.path("bin.index"), l.server.DataDir())
	must(l.t, err)
	return path
}

func (l *lone) read(path string) []byte {
	data, err := os.ReadFile(path)
	must(l.t, err)
	return data
}

// tail reads the last log as if the primary had that set.
func (l *lone) tail(primary gtid.Set) (tail, error) {
	log, err := atrest.Open(l.lastLog(), atrest.Source{File: l.keyring}.Find)
	must(l.t, err)
	defer log.Close()
	info, err := log.Stat()
	must(l.t, err)
	return findTail(log, log.End(info), primary)
}

// cutFromHere returns the cut after a failover to a server that has the transactions so far.
func (l *lone) cutFromHere() cut {
	dir, executed := l.t.TempDir(), l.executed()
	return cut{
		server:   rolestate.Memory{DataDir: l.server.DataDir(), BinlogIndex: l.path("bin.index"), Keyring: l.keyring},
		waiting:  waiting{Started: 1, Mark: markOf(l.server.DataDir(), 1), UUID: l.value("SELECT @@server_uuid"), Before: executed.String()},
		failover: api.Replacement{Received: executed.String(), AskedAll: true},
		primary:  executed, copies: filepath.Join(dir, "errant"), journal: OpenJournal(dir, hclog.NewNullLogger()),
	}
}

// strand leaves each transaction in the binary log, waiting for a replica.
func (l *lone) strand(transactions ...string) {
	l.exec("SET GLOBAL rpl_semi_sync_source_enabled=1")
	executed := l.executed()
	for i, statements := range transactions {
		l.clients.Go(func() { _ = l.server.Exec(context.Background(), statements) }) // the crash ends it
		testkit.Eventually(l.t, statements+" is logged", func() bool {
			t, err := l.tail(executed)
			return err == nil && t.gtids.Count() == uint64(i+1)
		})
	}
}

func (l *lone) crash() {
	l.server.Kill()
	l.clients.Wait()
}

// recovers starts the server, and checks its rows and the cut's outcome.
func (l *lone) recovers(c cut, want outcome, rows string) {
	l.t.Helper()
	must(l.t, l.server.Start(l.t.Context()))
	must(l.t, c.journal.Look(mysql.State{Started: 2, GTIDSlavePos: l.executed().String()}))
	if got := l.value("SELECT GROUP_CONCAT(v ORDER BY v) FROM app.t"); got != rows || c.journal.get().Outcome != want {
		l.t.Fatalf("the rows are %q after %+v, want %q and %q", got, c.journal.get(), rows, want)
	}
}

// tag returns the statement that tags the next GTID, if the server knows tags.
func (l *lone) tag() string {
	if strings.HasPrefix(l.value("SELECT @@version"), "8.0.") {
		return ""
	}
	return "SET gtid_next='AUTOMATIC:tag';"
}

func (l *lone) shows(log string, rows ...string) {
	l.t.Helper()
	out, err := exec.CommandContext(l.t.Context(), testkit.MySQLProgram("mysqlbinlog"), "--no-defaults", "-v", "--verify-binlog-checksum", log).CombinedOutput()
	for _, row := range rows {
		if err != nil || !bytes.Contains(out, []byte("'"+row+"'")) {
			l.t.Errorf("mysqlbinlog does not show %q: %v\n%.4000s", row, err, out)
		}
	}
}

const compressed = "SET binlog_transaction_compression=1;"

// R45: recovery rolls back what waited. A commit that the record has missed keeps its GTID, so the server is errant.
func TestMySQLCut(t *testing.T) {
	testkit.NeedMySQL(t)
	l := newLone(t, testkit.MySQL(), "")
	l.refusesOtherTransactions()
	const large = "INSERT INTO app.large VALUES (REPEAT('x', 300000));" // more than a stride
	l.exec("CREATE TABLE app.large (v MEDIUMBLOB);" + large + large)

	c := l.cutFromHere()
	l.exec("INSERT INTO app.t VALUES ('released')")
	first := l.executed()
	l.exec(l.tag() + "INSERT INTO app.t VALUES ('tagged')")
	released := l.executed().Minus(c.primary)
	l.strand(l.tag()+"BEGIN;"+large+"INSERT INTO app.t VALUES ('waits'); SAVEPOINT a; DELETE FROM app.t WHERE v='acknowledged'; COMMIT",
		compressed+"INSERT INTO app.t VALUES ('compressed')")
	l.refuses(c, "a running server", errStarted)
	l.crash()
	l.refusesDoubts(c, released.Minus(first))
	l.readsTornEnds(c)
	l.survivesKills(c)
	l.shows(filepath.Join(c.journal.get().Saved, filepath.Base(l.lastLog())), "released", "waits", "compressed")

	l.recovers(c, committed, "acknowledged,released,tagged")
	if errant := l.executed().Minus(c.primary); !errant.Equal(released) || c.journal.Saved(errant) == "" {
		t.Errorf("the errant transactions are %q, want a saved %q", errant, released)
	}
	if l.value("SELECT @@server_uuid") != c.waiting.UUID {
		t.Error("the server has a new UUID, although nobody else has the cut GTIDs")
	}
	if err := c.waiting.Mark.check(l.server.DataDir()); !errors.Is(err, errStarted) {
		t.Errorf("the start has left no trace: %v", err)
	}
}

func (l *lone) refusesOtherTransactions() {
	const row = "INSERT INTO app.other VALUES (1);"
	for _, c := range []struct {
		statements string
		want       error
	}{
		{"CREATE TABLE app.other (i INT)", errNotInnoDB},
		{row + "CREATE TABLE app.plain (i INT) ENGINE=MyISAM", errNotInnoDB},
		{"CREATE TABLE app.copy SELECT * FROM app.other", errNotInnoDB},
		{"INSERT INTO app.plain VALUES (1)", errNotInnoDB},
		{compressed + "BEGIN; INSERT INTO app.plain VALUES (1);" + row + "COMMIT", errNotInnoDB},
		{"XA START 'a';" + row + "XA END 'a'; XA COMMIT 'a' ONE PHASE", errNotInnoDB},
		{compressed + "XA START 'a';" + row + "XA END 'a'; XA PREPARE 'a'", errNotInnoDB},
		{"XA COMMIT 'a'", errNotInnoDB},
		{"SET binlog_format=STATEMENT;" + row, errNotInnoDB},
		{row + "FLUSH BINARY LOGS;" + row, errNotAtEnd},
	} {
		before := l.executed()
		l.exec(c.statements)
		if _, err := l.tail(before); !errors.Is(err, c.want) {
			l.t.Errorf("%s: %v, want %v", c.statements, err, c.want)
		}
	}
}

func (l *lone) refuses(c cut, what string, want error) {
	l.t.Helper()
	before := l.read(l.lastLog())
	if err := c.run(l.t.Context()); !errors.Is(err, want) || !bytes.Equal(l.read(l.lastLog()), before) {
		l.t.Fatalf("%s: %v, want an unchanged log and %v", what, err, want)
	}
}

// refusesDoubts takes the second transaction that the primary lacks.
func (l *lone) refusesDoubts(c cut, second gtid.Set) {
	must(l.t, os.Chtimes(l.path("app/plain.MYD"), time.Now(), time.Now()))
	l.refuses(c, "a MyISAM write that may be unlogged", errOtherEngine)
	must(l.t, os.Chtimes(l.path("app/plain.MYD"), time.Now(), time.Now().Add(-time.Hour)))
	all, err := l.tail(c.primary)
	must(l.t, err)
	for what, doubt := range map[string]struct {
		change func(*cut)
		want   error
	}{
		"written before semi-sync was on": {func(c *cut) { c.waiting.Before = second.String() }, errMayBeConfirmed},
		"lost by a second failover":       {func(c *cut) { c.failover.Received = second.String() }, errMayBeConfirmed},
		"another server's GTIDs":          {func(c *cut) { c.waiting.UUID = someUUID }, errMayBeConfirmed},
		"a primary with a hole":           {func(c *cut) { c.primary = c.primary.Union(second) }, errNotAtEnd},
		"a primary with everything":       {func(c *cut) { c.primary = c.primary.Union(all.gtids) }, nil},
		"an interrupted recovery":         {func(c *cut) { c.waiting.Mark.Born-- }, errStarted},
		"no birth times":                  {func(c *cut) { c.waiting.Mark = startMark{} }, errNoMark},
	} {
		changed := c
		doubt.change(&changed)
		l.refuses(changed, what, doubt.want)
	}
}

func (l *lone) readsTornEnds(c cut) {
	whole := l.read(l.lastLog())
	torn, zeros := string(whole[:len(whole)-9]), string(make([]byte, 70000))
	for log, want := range map[string]uint64{torn: 3, torn + zeros: 3, string(whole) + zeros: 4, string(whole) + "torn": 4} {
		must(l.t, os.WriteFile(l.lastLog(), []byte(log), 0))
		if t, err := l.tail(c.primary); err != nil || t.gtids.Count() != want {
			l.t.Errorf("%d of %d bytes: %q, %v, want %d transactions", len(log), len(whole), t.gtids, err, want)
		}
	}
	must(l.t, os.WriteFile(l.lastLog(), []byte(torn+"different"), 0))
	l.refuses(c, "a wrong checksum", binlog.ErrCorrupt)
	must(l.t, os.WriteFile(l.lastLog(), whole, 0))
}

// survivesKills ends the cut after one step, then after two, and so on until it is complete.
func (l *lone) survivesKills(c cut) {
	whole := l.read(l.lastLog())
	for taken, left := 1, 1; left > 0; taken++ {
		must(l.t, c.withSteps(l.t.Context(), func(steps []func() error) error {
			left = len(steps) - taken
			for _, step := range steps[:taken] {
				must(l.t, step())
			}
			return nil
		}))
		if unchanged := bytes.Equal(l.read(l.lastLog()), whole); unchanged != (left > 0) {
			l.t.Fatalf("with %d steps left, the log is unchanged: %v", left, unchanged)
		}
	}
	l.refuses(c, "a repetition", nil)
	copies, err := os.ReadDir(c.copies)
	if stored := OpenJournal(filepath.Dir(c.copies), hclog.NewNullLogger()).get(); err != nil || len(copies) != 1 || stored.Outcome != started {
		l.t.Fatalf("the copies are %v, %v, and the journal has %+v", copies, err, stored)
	}
}

// R45: the cut begins at the log's first transaction, and the server needs a new UUID.
func TestMySQLCutEncrypted(t *testing.T) {
	if testing.Short() {
		t.Skip("a variant of TestMySQLCut")
	}
	programs, keyring := testkit.MySQLWithKeyring(t, t.TempDir())
	l := newLone(t, programs, keyring, "--binlog-encryption")
	l.exec("ALTER TABLE app.t ENCRYPTION='Y'; FLUSH BINARY LOGS")
	c := l.cutFromHere()
	c.failover.AskedAll = false
	l.strand("INSERT INTO app.t VALUES ('secret row')")
	l.crash()
	l.survivesKills(c)
	saved, plain := filepath.Join(c.journal.get().Saved, filepath.Base(l.lastLog())), filepath.Join(t.TempDir(), "plain")
	l.recovers(c, rolledBack, "acknowledged")
	if l.value("SELECT @@server_uuid") == c.waiting.UUID {
		t.Error("the server would reuse GTIDs that an unasked replica may have")
	}
	if bytes.Contains(l.read(saved), []byte("secret row")) {
		t.Error("the copy is not encrypted")
	}
	var decrypted bytes.Buffer
	must(t, binlog.Decrypt(&decrypted, saved, keyring, ""))
	must(t, os.WriteFile(plain, decrypted.Bytes(), 0o600))
	l.shows(plain, "secret row")
}
