package recenttables

import (
	"bytes"
	"errors"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/jepsen/testkit"
	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport/api"
)

func TestTablesBeforeACrash(t *testing.T) {
	simnet.RealTime(t, "a MariaDB server")
	testkit.NeedMaria(t)
	ctx := t.Context()
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	defer func(was time.Duration) { window = was }(window)
	window = 0
	s := testkit.StartServer(t, testkit.ServerConfig{ID: 1, Args: []string{"--log-bin=binlog", "--log-slave-updates", "--binlog-format=ROW", "--innodb-flush-log-at-trx-commit=1"}})
	accounts, err := mysql.InitStatements(mysql.InitParams{AgentUser: "agent", AgentPassword: "a", ReplicationUser: "repl", ReplicationPassword: "r", Strict: true})
	must(err)
	must(s.Exec(ctx, accounts...))
	// All statements of a script have one timestamp, in a later second than everything before it.
	run := func(script string) {
		t.Helper()
		must(s.Exec(ctx, strings.Split("SET timestamp=DEFAULT; DO SLEEP(1.02-MICROSECOND(NOW(6))/1e6); SET timestamp=UNIX_TIMESTAMP(), sql_log_bin=1; USE app; "+script, "; ")...))
	}
	crash := func() {
		s.Kill()
		must(s.Start(ctx))
	}
	expect := func(r api.RecentTablesRequest, want string, wantErr error) {
		t.Helper()
		db, err := mysql.New(mysql.Config{Address: s.Addr(), Socket: s.Socket(), User: "agent", Password: func() (string, error) { return "a", nil }, StatementTimeout: time.Minute})
		must(err)
		defer db.Close()
		answer, err := Tables(ctx, db, r)
		got := slices.DeleteFunc(answer.Tables, func(name string) bool { return !strings.HasPrefix(name, "app.") })
		if strings.ReplaceAll(strings.Join(got, " "), "app.", "") != want || !errors.Is(err, wantErr) {
			t.Errorf("%+v: got %v and %v, want %s and %v", r, got, err, want, wantErr)
		}
	}
	must(s.Exec(ctx, "SET sql_log_bin=1", "CREATE DATABASE app", "USE app", "CREATE TABLE old (id INT PRIMARY KEY)", "CREATE TABLE hot LIKE old", "CREATE TABLE later LIKE old",
		"CREATE TABLE rotated LIKE old", "CREATE TABLE `größe-1` LIKE old", "CREATE TABLE a LIKE old", "CREATE TABLE isam (id INT) ENGINE=MyISAM",
		"CREATE TABLE parts (id INT) PARTITION BY HASH (id) PARTITIONS 2",
		"CREATE TABLE `child ä` (id INT PRIMARY KEY, FOREIGN KEY (id) REFERENCES hot (id) ON DELETE CASCADE)",
		"CREATE TABLE grandchild (id INT, FOREIGN KEY (id) REFERENCES `child ä` (id) ON DELETE SET NULL)",
		"CREATE TABLE restricted (id INT, FOREIGN KEY (id) REFERENCES hot (id))",
		"SET GLOBAL innodb_file_per_table=0", "CREATE TABLE shared LIKE old", "SET GLOBAL innodb_file_per_table=1", "INSERT INTO old VALUES (1)", "SHUTDOWN"))
	<-s.Exited()
	must(s.Start(ctx))
	expect(api.RecentTablesRequest{}, "", nil)
	expect(api.RecentTablesRequest{Crashed: true}, "", errPurged)

	run("BEGIN; INSERT INTO rotated VALUES (1); SAVEPOINT s; COMMIT; FLUSH BINARY LOGS; XA START 'x'; INSERT INTO hot VALUES (1); XA END 'x'; XA COMMIT 'x' ONE PHASE; " +
		"CREATE TABLE copied SELECT 1 id; SET sql_log_bin=0; TRUNCATE `größe-1`; ALTER TABLE parts TRUNCATE PARTITION p1; RENAME TABLE a TO b")
	crash()
	const first = "b child ä copied grandchild größe-1 hot isam parts rotated shared"
	expect(api.RecentTablesRequest{Crashed: true, After: time.Now().Add(time.Hour).Unix()}, first, nil)

	run("INSERT INTO later VALUES (1)")
	crash()
	expect(api.RecentTablesRequest{Crashed: true}, strings.Replace(first, "isam", "isam later", 1), nil)
	expect(api.RecentTablesRequest{After: time.Now().Unix() + 1}, "", nil)

	run("SET binlog_format=STATEMENT; INSERT INTO later VALUES (2)")
	crash()
	expect(api.RecentTablesRequest{Crashed: true}, "", errUnnamed)
	must(s.Exec(ctx, "RESET MASTER"))
	expect(api.RecentTablesRequest{FailedAgoMS: time.Hour.Milliseconds()}, "", errPurged)
}

func FuzzEvents(f *testing.F) {
	log, err := os.ReadFile("../../backup/binlog/testdata/kinds.bin")
	if err != nil {
		f.Fatal(err)
	}
	f.Add(log)
	f.Add([]byte("12345678\x01a\x00\x02b"))
	f.Fuzz(func(t *testing.T, b []byte) {
		if name, ok := mappedTable(b); ok && len(name) >= len(b) {
			t.Errorf("%q is longer than its event", name)
		}
		controlsTransaction(b)
		_ = addMapped(t.Context(), bytes.NewReader(b), names{}) // most inputs are damaged
	})
}
