package clone

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/zerokeeper/zero/agent/backup/restore"
	"github.com/zerokeeper/zero/agent/internal/atrest"
	"github.com/zerokeeper/zero/agent/mariabackup"
	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/jepsen/testkit"
	"github.com/zerokeeper/zero/transport/gtid"
	"github.com/zerokeeper/zero/transport/site"
)

// sourceRig is one server. It is the source, lends its settings to the recipient, and at last starts on the copy.
type sourceRig struct {
	*testing.T
	db      *testkit.Server
	r       *Recipient
	keyring string // on MySQL
}

func newSourceRig(t *testing.T, flavor string) sourceRig {
	g, pem := sourceRig{T: t}, filepath.Join(t.TempDir(), "server.pem")
	must(t, os.WriteFile(pem, testkit.Issue(t, testkit.CertificateConfig{}).PEM(), 0o600))
	cfg := testkit.ServerConfig{Args: []string{"--log-bin=binlog", "--binlog-format=ROW", "--skip-name-resolve", "--ssl-cert=" + pem, "--ssl-key=" + pem}}
	if flavor == testkit.FlavorMySQL {
		cfg.Programs, g.keyring = testkit.MySQLWithKeyring(t, t.TempDir())
		cfg.Args = append(cfg.Args, "--gtid-mode=ON", "--enforce-gtid-consistency", "--plugin-load-add=mysql_clone.so")
		t.Setenv("PATH", os.Getenv("PATH")+":"+filepath.Dir(testkit.MySQLProgram("mysqld")))
	}
	g.db = testkit.StartServer(t, cfg)
	g.exec("CREATE USER mover IDENTIFIED BY 'secret'", "GRANT SELECT, SHOW VIEW, TRIGGER, EVENT, PROCESS, REPLICATION CLIENT ON *.* TO mover",
		"CREATE DATABASE shop CHARACTER SET latin1", "CREATE TABLE shop.writes (n INT)"+g.db.Pick("", " ENCRYPTION='Y'"))
	server, err := mysql.New(mysql.Config{Address: g.db.Addr(), Socket: g.db.Socket(), User: "root", Password: secret(""), StatementTimeout: time.Minute})
	must(t, err)
	t.Cleanup(func() { server.Close() })
	g.r = &Recipient{cfg: Config{Server: server}}
	return g
}

func (g sourceRig) exec(statements ...string) {
	g.Helper()
	must(g.T, g.db.Exec(g.Context(), statements...))
}

func (g sourceRig) rows(queries ...string) (text string) {
	g.Helper()
	for _, query := range queries {
		rows, err := g.db.Rows(g.Context(), query)
		must(g.T, err)
		text += fmt.Sprintf("%q\n", rows)
	}
	return text
}

func (g sourceRig) staging() staging {
	s := staging{dir: filepath.Join(g.TempDir(), "new"), progress: func(restore.Progress) {}}
	s.order = site.CopyOrder{HostGroup: "orders", Source: site.Source{Addresses: []string{g.db.Addr()}, User: "mover", Password: "secret"}}
	if g.keyring != "" {
		s.keyring = filepath.Join(g.TempDir(), "keys")
	}
	must(g.T, os.Mkdir(s.dir, 0o700))
	return s
}

func (g sourceRig) refused(fill filler, s staging, want string) {
	g.Helper()
	if _, err := fill(g.r, g.Context(), s); err == nil || !strings.Contains(err.Error(), want) {
		g.Errorf("got %v, want %q", err, want)
	}
}

// copyUnderLoad restarts the server on the copy, which must have one row for each transaction up to its position.
func (g sourceRig) copyUnderLoad(fill filler, s staging) filled {
	start, err := g.db.Position(g.Context())
	must(g.T, err)
	writing, stop := context.WithCancel(g.Context())
	var writers sync.WaitGroup
	for range 3 {
		writers.Go(func() {
			for g.db.Exec(writing, "INSERT INTO shop.writes VALUES (1)", "DO SLEEP(0.02)") == nil {
			}
		})
	}
	done, err := fill(g.r, g.Context(), s)
	stop()
	writers.Wait()
	must(g.T, err)
	g.db.Kill()
	init := filepath.Join(g.TempDir(), "init.sql")
	must(g.T, errors.Join(os.RemoveAll(g.db.DataDir()), os.Rename(s.dir, g.db.DataDir()),
		os.WriteFile(init, []byte("SET sql_log_bin=0;\nALTER USER root@localhost IDENTIFIED BY '' ACCOUNT UNLOCK;\n"), 0o600)))
	if g.keyring != "" {
		keys, err := atrest.Source{File: s.keyring}.Keyring()
		must(g.T, errors.Join(err, os.WriteFile(g.keyring, keys.Text(), 0o600)))
	} else {
		must(g.T, mariabackup.Bootstrap(g.Context(), g.db.DataDir(), ""))
	}
	must(g.T, g.db.Start(g.Context(), "--init-file="+init))
	from, _ := gtid.Parse(start)
	to, _ := gtid.Parse(done.position)
	if got, err := g.db.Value(g.Context(), "SELECT COUNT(*) FROM shop.writes"); got != fmt.Sprint(to.Count()-from.Count()) {
		g.Errorf("the copy has %s rows for the transactions from %s to %s: %v", got, from, to, err)
	}
	if got, err := g.db.Position(g.Context()); g.keyring != "" && got != done.position {
		g.Errorf("gtid_executed is %s, want %s: %v", got, done.position, err)
	}
	return done
}

func TestSiteClone(t *testing.T) { testSiteClone(newSourceRig(t, testkit.FlavorMariaDB)) }

func TestMySQLSiteClone(t *testing.T) {
	if testing.Short() {
		t.Skip("a variant of TestSiteClone: runs without -short")
	}
	testSiteClone(newSourceRig(t, testkit.FlavorMySQL))
}

func testSiteClone(g sourceRig) {
	d := &Donor{
		Server: g.r.cfg.Server, Login: mariabackup.Login{Socket: g.db.Socket(), User: "root", Password: secret("")}, Scratch: g.TempDir(),
		Lend: func(ctx context.Context) (context.Context, func(), error) { return ctx, func() {}, nil },
	}
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	must(g.T, err)
	served := make(chan error, 1)
	go func() { served <- d.Serve(g.Context(), listener) }()
	s, fill := g.staging(), fillers[site.ByClone]
	s.order.Donor = site.Donor{Listen: listener.Addr().String(), Token: d.PermitSite()}
	d.permits.open[0].until = time.Now()
	g.refused(fill, s, "--copy backup or --copy dump")

	tight := s
	tight.order.Donor.Token, tight.reserve = d.PermitSite(), 1<<60
	s.order.Donor.Token = d.PermitSite()
	g.refused(fill, tight, unix.ENOSPC.Error())
	g.refused(fill, tight, errNoPermit.Error())
	testkit.Eventually(g, "the donor is free", func() bool { return !d.busy.Load() })

	g.copyUnderLoad(fill, s)
	must(g.T, errors.Join(listener.Close(), <-served))
	if left, err := os.ReadDir(d.Scratch); len(left) > 0 || err != nil {
		g.Errorf("the donor keeps %v: %v", left, err)
	}
}

func TestSiteDump(t *testing.T) { testSiteDump(newSourceRig(t, testkit.FlavorMariaDB)) }

func TestMySQLSiteDump(t *testing.T) {
	if testing.Short() {
		t.Skip("a variant of TestSiteDump: runs without -short")
	}
	testSiteDump(newSourceRig(t, testkit.FlavorMySQL))
}

func testSiteDump(g sourceRig) {
	g.exec("USE shop", "CREATE ROLE clerk", "GRANT SELECT, EXECUTE ON shop.* TO clerk", "CREATE USER zero_repl, rdsadmin",
		"CREATE USER 'äpp' IDENTIFIED BY 'its own' REQUIRE SUBJECT '/CN=app' WITH MAX_USER_CONNECTIONS 7", "GRANT clerk TO 'äpp'",
		g.db.Pick("SET DEFAULT ROLE clerk FOR 'äpp'", "SET DEFAULT ROLE clerk TO 'äpp'"),
		"CREATE TABLE `odd``s` (id INT AUTO_INCREMENT PRIMARY KEY, f FLOAT DEFAULT 1.2345678, b BLOB, l TEXT, u TEXT CHARSET utf8mb4, j JSON, "+
			"at TIMESTAMP(6) NULL, twice INT AS (LENGTH(b) * 2) STORED, e ENUM('yes', 'why?'), FULLTEXT (l))",
		"INSERT INTO `odd``s` (b, l, u, j, at, e) VALUES (X'00ff275c', 'é', '😀', '{\"a\": 1.0}', NOW(6), 2), (NULL, '', NULL, NULL, NULL, NULL)",
		"GRANT UPDATE (l), TRIGGER ON `odd``s` TO 'äpp'", "GRANT SELECT, EXECUTE ON shop.* TO 'äpp'", g.db.Pick("DO 0", "GRANT CREATE TEMPORARY TABLES ON shop.* TO mover"),
		"CREATE TABLE child (id INT, FOREIGN KEY (id) REFERENCES `odd``s` (id))", "INSERT INTO child VALUES (1)",
		"CREATE DEFINER='äpp' FUNCTION greet() RETURNS TEXT DETERMINISTIC BEGIN DO 0; RETURN 'grüß'; END", "ALTER DATABASE shop CHARACTER SET utf8mb4",
		"CREATE DEFINER='äpp' VIEW z AS SELECT id, greet() AS g, 'ü' AS u FROM child", "CREATE DATABASE `Sys`", "CREATE VIEW `Sys`.a AS SELECT * FROM shop.z",
		"CREATE TRIGGER a BEFORE INSERT ON child FOR EACH ROW SET NEW.id = 2", "CREATE TRIGGER b BEFORE INSERT ON child FOR EACH ROW PRECEDES a DO 0",
		"CREATE DEFINER=rdsadmin EVENT tidy ON SCHEDULE EVERY 1 DAY STARTS NOW() + INTERVAL 1 DAY DO DELETE FROM child",
		"CREATE TABLE mysql.beat (n INT)", "INSERT INTO mysql.beat VALUES (5)", "INSERT INTO mysql.time_zone_name VALUES ('Own/Zone', 1)")
	queries := []string{
		"SELECT *, CAST(f AS DOUBLE) FROM shop.`odd``s`", "SHOW CREATE DATABASE shop", "SELECT * FROM `Sys`.a", "SELECT * FROM mysql.beat",
		"SELECT * FROM mysql.time_zone_name", "SHOW CREATE VIEW shop.z", "SHOW CREATE FUNCTION shop.greet", "SHOW CREATE EVENT shop.tidy",
		"SELECT trigger_name, action_order, sql_mode FROM information_schema.triggers WHERE trigger_schema = 'shop' ORDER BY 1",
		"SHOW CREATE USER 'äpp'", "SHOW GRANTS FOR 'äpp'", "SHOW GRANTS FOR clerk",
	}
	if g.keyring == "" {
		g.exec("USE shop", "CREATE SEQUENCE ids NOCACHE", "CREATE TABLE aged (n INT DEFAULT NEXTVAL(ids)) WITH SYSTEM VERSIONING", "INSERT INTO aged VALUES ()",
			"SET sql_mode=ORACLE", "CREATE PACKAGE p AS PROCEDURE q; END", "CREATE PACKAGE BODY p AS PROCEDURE q AS BEGIN NULL; END; END", "SET sql_mode=DEFAULT")
		queries = append(queries, "SELECT * FROM shop.ids, shop.aged", "SELECT type, body FROM mysql.proc WHERE db = 'shop'")
	}
	s, fill := g.staging(), fillers[site.ByDump]
	g.exec("REVOKE TRIGGER ON *.* FROM mover", "CREATE TABLE shop.old (n INT) ENGINE=MyISAM")
	g.refused(fill, s, "grant it TRIGGER ON *.*")
	g.exec("GRANT TRIGGER ON *.* TO mover")
	g.refused(fill, s, "shop.old (MyISAM)")
	g.exec("DROP TABLE shop.old")

	want := g.rows(queries...)
	done := g.copyUnderLoad(fill, s)
	if got := g.rows(queries...); got != want {
		g.Errorf("the copy has\n%s\nand the source had\n%s", got, want)
	}
	if got := g.rows("SELECT User FROM mysql.user WHERE User LIKE 'zero%' OR User = 'rdsadmin'"); got != "[]\n" {
		g.Errorf("the copy has the accounts %s", got)
	}
	if len(done.warnings) == 0 || !strings.HasSuffix(done.warnings[len(done.warnings)-1], ": rdsadmin@%") {
		g.Errorf("want a warning of the missing definer, got %q", done.warnings)
	}
}
