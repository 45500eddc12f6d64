package e2e

import (
	"context"
	"database/sql"
	"fmt"
	"net"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/go-sql-driver/mysql"

	"github.com/zerokeeper/zero/jepsen/fleet"
	"github.com/zerokeeper/zero/jepsen/fleet/stage"
	"github.com/zerokeeper/zero/jepsen/testkit"
)

func TestReaderPort(t *testing.T) { playReaderPort(t, "") }

func TestMySQLReaderPort(t *testing.T) {
	fleet.Variant(t, "TestReaderPort")
	testkit.NeedMySQL(t)
	playReaderPort(t, testkit.FlavorMySQL)
}

// readerObjects creates routines and a view that try to write into the table forbidden. The procedure report only reads.
var readerObjects = []string{
	"CREATE TABLE forbidden (way VARCHAR(40))",
	"CREATE TABLE regs (id INT PRIMARY KEY, n BIGINT NOT NULL)",
	"INSERT INTO regs VALUES (0, 0)",
	"CREATE FUNCTION writes() RETURNS INT DETERMINISTIC BEGIN INSERT INTO forbidden VALUES ('function'); RETURN 1; END",
	"CREATE FUNCTION unlocks() RETURNS INT DETERMINISTIC BEGIN SET SESSION TRANSACTION READ WRITE; RETURN 1; END",
	"CREATE VIEW writing AS SELECT writes() AS n",
	"GRANT SHOW VIEW, EVENT ON " + stage.Database + ".* TO " + stage.AppUser,
	"CREATE PROCEDURE plainly() INSERT INTO forbidden VALUES ('procedure')",
	`CREATE PROCEDURE slyly(pause INT) BEGIN DECLARE CONTINUE HANDLER FOR SQLEXCEPTION BEGIN END;
		SET SESSION TRANSACTION READ WRITE; COMMIT; DO GET_LOCK('go on', pause); INSERT INTO forbidden VALUES ('after a SET');
		START TRANSACTION READ WRITE; INSERT INTO forbidden VALUES ('in a transaction'); COMMIT; CREATE TABLE forbidden_too (i INT); END`,
	"CREATE PROCEDURE report() SELECT SUM(n) FROM regs",
}

// waysToWrite are the commands of one session each.
var waysToWrite = [][]string{
	{"INSERT INTO forbidden VALUES ('plain')"},
	{"SET SESSION TRANSACTION READ WRITE", "SELECT writes()"},
	{"SET TRANSACTION READ WRITE", "SELECT writes()"},
	{"SET TRANSACTION READ WRITE", "BEGIN", "SELECT writes()", "COMMIT"},
	{"SET tx_read_only = 0", "SET transaction_read_only = 0", "SELECT * FROM writing", "DO writes()", "SET @a = writes()"},
	{"SET autocommit = 0", "SET SESSION TRANSACTION READ WRITE", "COMMIT AND CHAIN", "SELECT writes()", "COMMIT"},
	{"START TRANSACTION READ WRITE", "SELECT writes()", "COMMIT"},
	{"/*!50000 START TRANSACTION READ WRITE */", "SELECT writes()", "COMMIT"},
	{"/*!999999 SELECT 1 */ CALL slyly(0)", "/*M!999999 SET @a = 1 */ /*!50000 CALL slyly(0) */"},
	{"SELECT unlocks()", "SELECT writes()"},
	{"SELECT unlocks(), writes()"},
	{"SET STATEMENT tx_read_only = 0 FOR SELECT writes()"},
	{"CALL plainly()"},
	{"CALL slyly(0)", "SELECT writes()"},
	{"BEGIN", "CALL slyly(0)", "COMMIT"},
	{"SET autocommit = 0", "CALL slyly(0)", "CALL slyly(0)", "COMMIT AND CHAIN", "SELECT writes()", "COMMIT", "CALL slyly(0)", "SET autocommit = 1, @a = writes()"},
	{"SET autocommit = 0", "CALL report()", "COMMIT; CALL slyly(0)", "BEGIN NOT ATOMIC COMMIT; CALL slyly(0); END", "BEGIN", "SELECT writes()", "COMMIT"},
	{"SET SESSION TRANSACTION READ WRITE; SELECT writes()"},
	{"COMMIT; START TRANSACTION READ WRITE; CALL plainly(); COMMIT"},
	{"PREPARE s FROM 'SET SESSION TRANSACTION READ WRITE'", "EXECUTE s", "PREPARE s FROM 'CALL slyly(0)'", "EXECUTE s"},
	{"EXECUTE IMMEDIATE 'CALL slyly(0)'"},
	{"BEGIN NOT ATOMIC SET SESSION TRANSACTION READ WRITE; COMMIT; CALL plainly(); END"},
	{"SET PASSWORD = PASSWORD('another')", "SET PASSWORD = 'another'", "ALTER USER USER() IDENTIFIED BY 'another'"},
	{"CREATE TABLE forbidden_too (i INT)", "DROP TABLE regs", "TRUNCATE regs", "ANALYZE TABLE regs", "OPTIMIZE TABLE regs"},
}

// readerScene has one proxy, whose reader port another program holds at first.
type readerScene struct {
	*scene
	taken net.Listener
}

func playReaderPort(t *testing.T, flavor string) {
	t.Parallel()
	ctx := limit(t, 8*time.Minute)
	taken, err := net.Listen("tcp", "127.0.0.1:0")
	succeeds(t, err)
	defer taken.Close()
	set, err := stage.Set(ctx, newFleetOf(t, flavor), stage.Config{Proxies: 1, Servers: 2, ProxyArgs: []string{"--mysql-reader", taken.Addr().String()}})
	succeeds(t, err)
	s := readerScene{&scene{set}, taken}
	succeeds(t, s.Servers[0].Exec(ctx, append([]string{"USE " + stage.Database}, readerObjects...)...))
	for _, a := range []act{{"a taken port", s.takenPort}, {"on a replica", s.readsReplica}, {"on the primary", s.readsPrimary}, {"a promotion", s.promotedUnderReaders}, {"a full replica", s.fullReplica}} {
		if !t.Run(a.name, func(t *testing.T) { a.run(t, ctx) }) {
			return
		}
	}
}

func (s readerScene) readers(t *testing.T) *sql.DB {
	cfg, err := mysql.ParseDSN(s.DSN(s.Proxies[0]))
	succeeds(t, err)
	cfg.Addr, cfg.MultiStatements = s.taken.Addr().String(), true
	db, err := sql.Open("mysql", cfg.FormatDSN())
	succeeds(t, err)
	db.SetMaxIdleConns(0)
	t.Cleanup(func() { db.Close() })
	return db
}

// reader returns a session of the reader port, once such a session gets that server.
func (s readerScene) reader(t *testing.T, ctx context.Context, server int) (conn *sql.Conn) {
	t.Helper()
	db := s.readers(t)
	want, err := s.Servers[server].Value(ctx, "SELECT @@server_id")
	succeeds(t, err)
	eventually(t, ctx, caughtUp, "a reader's session on "+s.Servers[server].Name(), func(context.Context) error {
		if conn, err = db.Conn(ctx); err != nil {
			return err
		}
		var got string
		if err := conn.QueryRowContext(ctx, "SELECT @@server_id").Scan(&got); err != nil || got != want {
			return fmt.Errorf("it is on %q (%v, %v)", got, err, conn.Close())
		}
		return nil
	})
	t.Cleanup(func() { conn.Close() })
	return conn
}

func (s readerScene) takenPort(t *testing.T, ctx context.Context) {
	statusSaysSo := func(want bool) {
		eventually(t, ctx, caughtUp, "zeroctl status", func(ctx context.Context) error {
			if res, err := s.Fleet.Zeroctl(ctx, "status"); strings.Contains(res.Stdout, "reader port is closed") != want {
				return fmt.Errorf("%s (%v)", res.Stdout, err)
			}
			return nil
		})
	}
	statusSaysSo(true)
	do(t, ctx, s.client(t, ctx, s.Proxies[0]), "UPDATE regs SET n = n + 1")
	succeeds(t, s.taken.Close())
	statusSaysSo(false)
	_, port, _ := net.SplitHostPort(s.taken.Addr().String())
	if printed := s.ctl(t, ctx, exitOK, "user", "add", "analyst").Stdout; !strings.Contains(printed, ":"+port) {
		t.Errorf("user add does not name the reader port: %s", printed)
	}
}

func (s readerScene) readsReplica(t *testing.T, ctx context.Context) {
	s.onlyReads(t, ctx, 1)
	conn := s.reader(t, ctx, 1)
	do(t, ctx, conn, "SET autocommit = 0")
	before := value(t, ctx, conn, "CALL report()")
	do(t, ctx, s.client(t, ctx, s.Proxies[0]), "UPDATE regs SET n = n + 1")
	succeeds(t, s.CaughtUp(ctx, 0))
	do(t, ctx, conn, "SAVEPOINT a", "ROLLBACK TO a")
	same := value(t, ctx, conn, "CALL report()")
	do(t, ctx, conn, "COMMIT")
	if next := value(t, ctx, conn, "CALL report()"); same != before || next == before {
		t.Errorf("one transaction reads %s and %s, and the next %s", before, same, next)
	}
	do(t, ctx, conn, "SET autocommit = 1")
}

// fullReplica expects a refusal, because the primary's connections are for the writers.
func (s readerScene) fullReplica(t *testing.T, ctx context.Context) {
	s.reader(t, ctx, 0)
	succeeds(t, s.Servers[0].Exec(ctx, "SET GLOBAL max_connections = 40"))
	db := s.readers(t)
	for range 40 {
		var onReplica bool
		conn, err := db.Conn(ctx)
		if err == nil {
			defer conn.Close()
			err = conn.QueryRowContext(ctx, "SELECT @@read_only").Scan(&onReplica)
		}
		if strings.Contains(fmt.Sprint(err), "1040") {
			do(t, ctx, s.client(t, ctx, s.Proxies[0]), "UPDATE regs SET n = n + 1")
			return
		} else if !onReplica {
			t.Fatalf("a session is not on the replica: %v", err)
		}
	}
	t.Error("the replica has refused nobody")
}

func (s readerScene) readsPrimary(t *testing.T, ctx context.Context) {
	moving := s.reader(t, ctx, 1)
	do(t, ctx, moving, "SET time_zone = '+03:00'")
	resume := s.stall(t, ctx, 1)
	defer resume()
	do(t, ctx, s.client(t, ctx, s.Proxies[0]), "UPDATE regs SET n = 77")
	s.onlyReads(t, ctx, 0)
	if got := value(t, ctx, moving, "SELECT CONCAT(n, @@time_zone) FROM regs"); got != "77+03:00" {
		t.Errorf("a session of the lagging replica reads %s", got)
	}
}

// onlyReads tries every way to write, and expects the usual ways to read to work.
func (s readerScene) onlyReads(t *testing.T, ctx context.Context, server int) {
	const position = "SELECT /*M! @@gtid_binlog_pos */ /*!80000 @@gtid_executed */"
	before, err := s.Servers[0].Value(ctx, position)
	succeeds(t, err)
	for _, way := range waysToWrite {
		conn := s.reader(t, ctx, server)
		for _, command := range way {
			_, _ = conn.ExecContext(ctx, command) // some are accepted; only their effect counts
		}
		_ = conn.Close() // the proxy may have ended it
		if now, err := s.Servers[0].Value(ctx, position); now != before || err != nil {
			t.Fatalf("%q has written: %s, after %s (%v)", way, now, before, err)
		}
	}
	s.nothingWritten(t, ctx)
	s.dumps(t, ctx)

	conn := s.reader(t, ctx, server)
	do(t, ctx, conn, "SET NAMES utf8mb4, @@session.sql_mode = 'TRADITIONAL', @kept = 5", "SET SESSION TRANSACTION ISOLATION LEVEL READ COMMITTED",
		"CALL report()", "SELECT 1; SELECT 2", "BEGIN", "SELECT * FROM regs", "SAVEPOINT a", "RELEASE SAVEPOINT a", "COMMIT", "SHOW FULL TABLES",
		"START TRANSACTION WITH CONSISTENT SNAPSHOT", "ROLLBACK", "SET autocommit = 0", "SELECT * FROM regs", "COMMIT", "CALL report()", "COMMIT", "SET autocommit = 1")
	var n int
	succeeds(t, conn.QueryRowContext(ctx, "SELECT COUNT(*) + @kept FROM regs WHERE id = ?", 0).Scan(&n))
	do(t, ctx, conn, "SELECT CAST('x' AS SIGNED) FROM regs")
	if warnings := value(t, ctx, conn, "SELECT @@warning_count"); n != 6 || warnings != "1" {
		t.Errorf("a prepared read gives %d, and a read has left %s warnings", n, warnings)
	}
}

func (s readerScene) dumps(t *testing.T, ctx context.Context) {
	host, port, _ := net.SplitHostPort(s.taken.Addr().String())
	program, clear := "mariadb-dump", "--skip-ssl"
	if s.Servers[0].Flavor() == testkit.FlavorMySQL {
		program, clear = filepath.Join(testkit.MySQLDir(), "bin", "mysqldump"), "--set-gtid-purged=OFF"
	}
	dump, err := exec.CommandContext(ctx, program, "--no-defaults", clear, "--host", host, "--port", port, "--user", stage.AppUser, "--password="+s.Password(),
		"--single-transaction", "--no-tablespaces", "--events", "--ignore-table="+stage.Database+".writing", stage.Database).CombinedOutput()
	if err != nil || !strings.Contains(string(dump), "INSERT INTO `regs`") {
		t.Errorf("a dump: %v\n%s", err, dump[max(len(dump)-600, 0):])
	}
}

func (s readerScene) nothingWritten(t *testing.T, ctx context.Context) {
	t.Helper()
	for _, server := range s.Servers {
		written, err := server.Value(ctx, "SELECT CONCAT_WS('', GROUP_CONCAT(way), (SELECT MAX(TABLE_NAME) FROM information_schema.TABLES WHERE TABLE_NAME = 'forbidden_too')) FROM "+stage.Database+".forbidden")
		if written != "" || err != nil {
			t.Errorf("%s has %q (%v)", server.Name(), written, err)
		}
	}
}

// promotedUnderReaders switches to the replica, where a procedure waits to write and a session is idle.
func (s readerScene) promotedUnderReaders(t *testing.T, ctx context.Context) {
	idle, script := s.reader(t, ctx, 1), s.reader(t, ctx, 1)
	do(t, ctx, idle, "SET SESSION TRANSACTION READ WRITE")
	holder, release := s.directConn(t, ctx, 1)
	do(t, ctx, holder, "DO GET_LOCK('go on', 9)")
	ended := make(chan error, 1)
	go func() {
		_, err := script.ExecContext(ctx, "CALL slyly(200)")
		ended <- err
	}()
	eventually(t, ctx, caughtUp, "the procedure waits", func(ctx context.Context) error {
		_, err := s.Servers[1].Value(ctx, "SELECT ID FROM information_schema.PROCESSLIST WHERE STATE = 'User lock'")
		return err
	})
	s.switchTo(t, ctx, 1)
	release()
	t.Logf("the procedure: %v", <-ended)
	if _, err := idle.ExecContext(ctx, "SELECT writes()"); err == nil {
		t.Error("an idle session has written after the promotion")
	}
	do(t, ctx, idle, "SELECT n FROM regs")
	s.nothingWritten(t, ctx)
}
