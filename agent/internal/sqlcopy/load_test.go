package sqlcopy

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/zerokeeper/zero/jepsen/testkit"
	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport/gtid"
	"github.com/zerokeeper/zero/transport/site"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

type rig struct {
	from, to *testkit.Server
	source   site.Source
}

func TestLiveSource(t *testing.T) {
	testLiveSource(t, testkit.MariaDB(), "--rpl-semi-sync-master-wait-point=AFTER_SYNC")
}

func TestMySQLLiveSource(t *testing.T) {
	testLiveSource(t, testkit.MySQL(), "--gtid-mode=ON", "--enforce-gtid-consistency", "--plugin-load-add=semisync_source.so")
}

func testLiveSource(t *testing.T, programs testkit.Programs, args ...string) {
	simnet.RealTime(t, "database servers")
	pem := filepath.Join(t.TempDir(), "server.pem")
	must(t, os.WriteFile(pem, testkit.Issue(t, testkit.CertificateConfig{}).PEM(), 0o600))
	args = append(args, "--log-bin=binlog", "--skip-name-resolve", "--ssl-cert="+pem, "--ssl-key="+pem)
	r := rig{from: testkit.StartServer(t, testkit.ServerConfig{Programs: programs, Args: args}), to: testkit.StartServer(t, testkit.ServerConfig{Programs: programs})}
	r.source = site.Source{Addresses: []string{r.from.Addr()}, User: "mover", Password: "secret"}
	must(t, r.from.Exec(t.Context(), "CREATE USER mover IDENTIFIED BY 'secret'", "GRANT REPLICATION CLIENT, "+strings.Join(needed, ", ")+" ON *.* TO mover"))
	t.Run("drawn values", r.drawnValues)
	t.Run("drawn names", r.drawnNames)
	t.Run("positions under load", r.positions)
	t.Run("schema changes", r.schemaChanges)
	t.Run("routines in mysql", r.systemRoutines)
	t.Run("procedures of logins", r.loginProcedures)
	t.Run("a waiting commit", r.waitingCommit)
}

func (r rig) reset(t *testing.T) gtid.Set {
	must(t, r.to.Exec(t.Context(), "DROP DATABASE IF EXISTS shop"))
	must(t, r.from.Exec(t.Context(), "DROP DATABASE IF EXISTS shop", "CREATE DATABASE shop", "USE shop",
		"CREATE TABLE a (n INT)", "CREATE TABLE b LIKE a", "CREATE TABLE c LIKE a", "INSERT INTO a VALUES (1)", "INSERT INTO b VALUES (2)"))
	text, err := r.from.Position(t.Context())
	at, unreadable := gtid.Parse(text)
	must(t, errors.Join(err, unreadable))
	return at
}

func (r rig) open(t *testing.T) session {
	s, err := open(t.Context(), r.source)
	must(t, err)
	t.Cleanup(s.End)
	return s
}

func (r rig) positions(t *testing.T) {
	start, s := r.reset(t), r.open(t)
	var writers sync.WaitGroup
	defer writers.Wait()
	writing, stop := context.WithCancel(t.Context())
	defer stop()
	for range 4 {
		writers.Go(func() {
			for writing.Err() == nil && r.from.Exec(t.Context(), "INSERT INTO shop.c VALUES (1)") == nil {
			}
		})
	}
	for range 30 {
		at, err := s.snapshot(t.Context())
		must(t, err)
		if got, err := s.value(t.Context(), "SELECT COUNT(*) FROM shop.c"); got != fmt.Sprint(at.Count()-start.Count()) {
			t.Fatalf("the snapshot has %s rows for the transactions from %s to %s: %v", got, start, at, err)
		}
	}
}

// schemaChanges runs each statement to its end while the dump is in the first table.
func (r rig) schemaChanges(t *testing.T) {
	for statement, want := range map[string]string{
		"CREATE TABLE d (n INT)":              "<nil>",
		"ALTER TABLE b ADD m INT":             "shop.b changed",
		"TRUNCATE b":                          "changed at the source",
		"DROP TABLE b":                        "shop.b changed",
		"RENAME TABLE b TO d, c TO b, d TO c": "changed at the source",
		"ALTER TABLE a ADD m INT":             "gave way",
	} {
		r.reset(t)
		to, err := r.to.DB().Conn(t.Context())
		must(t, err)
		var once sync.Once
		_, err = Plan{source: r.source}.Load(t.Context(), to, func(int64) (err error) {
			if n, _ := r.to.Value(t.Context(), "SELECT COUNT(*) FROM shop.a"); n == "1" {
				once.Do(func() { err = r.from.Exec(t.Context(), "USE shop", "SET lock_wait_timeout=60", statement) })
			}
			return err
		})
		to.Close()
		if !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%s: got %v, want %q", statement, err, want)
		}
	}
}

func (r rig) systemRoutines(t *testing.T) {
	r.reset(t)
	must(t, r.from.Exec(t.Context(), "CREATE PROCEDURE mysql.tidy() DO 1", "CREATE FUNCTION mysql.answer() RETURNS INT DETERMINISTIC RETURN 1"))
	to, err := r.to.DB().Conn(t.Context())
	must(t, err)
	defer to.Close()
	copied, err := Plan{source: r.source}.Load(t.Context(), to, func(int64) error { return nil })
	must(t, err)
	if !strings.HasSuffix(strings.Join(copied.Warnings, "\n"), ": mysql.answer, mysql.tidy") {
		t.Errorf("want a warning of exactly the two routines, got %q", copied.Warnings)
	}
}

// loginProcedures lets the source's agent replace a procedure during the dump.
func (r rig) loginProcedures(t *testing.T) {
	r.reset(t)
	must(t, r.from.Exec(t.Context(), "CREATE DATABASE zero_checks", "CREATE PROCEDURE zero_checks.temporary_tables() DO 1",
		"CREATE PROCEDURE zero_checks.zero_login_native() DO 1"))
	to, err := r.to.DB().Conn(t.Context())
	must(t, err)
	defer to.Close()
	replace := sync.OnceValue(func() error {
		return r.from.Exec(t.Context(), "DROP PROCEDURE zero_checks.zero_login_native", "CREATE PROCEDURE zero_checks.zero_keyed_native() DO 1")
	})
	_, err = Plan{source: r.source}.Load(t.Context(), to, func(int64) error { return replace() })
	must(t, err)
	copied, err := r.to.Value(t.Context(), "SELECT GROUP_CONCAT(routine_name) FROM information_schema.routines WHERE routine_schema = 'zero_checks'")
	if copied != "temporary_tables" {
		t.Errorf("the copy has the procedures %q: %v", copied, err)
	}
}

// waitingCommit has a transaction in the binary log that no replica has acknowledged.
func (r rig) waitingCommit(t *testing.T) {
	ctx, start, semiSync := t.Context(), r.reset(t), r.from.Pick("SET GLOBAL rpl_semi_sync_master_", "SET GLOBAL rpl_semi_sync_source_")
	must(t, r.from.Exec(ctx, semiSync+"timeout=600000", semiSync+"enabled=1"))
	committed := make(chan error, 1)
	go func() { committed <- r.from.Exec(ctx, "INSERT INTO shop.c VALUES (1)") }()
	testkit.Eventually(t, "the commit waits", func() bool {
		n, _ := r.from.Value(ctx, "SELECT COUNT(*) FROM information_schema.processlist WHERE state LIKE '%semi-sync ACK%'")
		return n == "1"
	})
	if at, err := r.open(t).snapshot(ctx); !at.Equal(start) {
		t.Errorf("the snapshot is at %s, want %s: %v", at, start, err)
	}
	waiting, err := r.from.Value(ctx, r.from.Pick("SELECT @@gtid_binlog_pos", "SELECT SUBSTRING_INDEX(@@global.gtid_owned, '#', 1)"))
	must(t, err)
	if err := checkShown(ctx, r.source, waiting); !strings.Contains(fmt.Sprint(err), "does not show") {
		t.Errorf("%s counts as shown: %v", waiting, err)
	}
	must(t, r.from.Exec(ctx, semiSync+"enabled=0"))
	must(t, errors.Join(<-committed, AwaitShown(ctx, r.source, waiting)))
}

func TestPartialRevokes(t *testing.T) {
	for line, hides := range map[string]bool{
		"REVOKE SELECT, INSERT ON `shop`.* FROM `mover`@`%`": true,
		"REVOKE INSERT ON `shop`.* FROM `mover`@`%`":         false,
		"REVOKE TRIGGER ON `mysql`.* FROM `mover`@`%`":       false,
	} {
		if err := checkGrants("mover", []string{"GRANT ALL PRIVILEGES ON *.* TO `mover`@`%`", line}); (err != nil) != hides {
			t.Errorf("%s: %v", line, err)
		}
	}
}
