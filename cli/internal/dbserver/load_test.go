package dbserver

import (
	"bytes"
	"compress/gzip"
	"errors"
	"fmt"
	"io"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/zerokeeper/zero/cli/internal/sqlload"
	"github.com/zerokeeper/zero/jepsen/testkit"
)

func TestExistingServer(t *testing.T) { existingServer(t, testkit.MariaDB()) }

func TestMySQLExistingServer(t *testing.T) {
	testkit.NeedMySQL(t)
	existingServer(t, testkit.MySQL(), "--gtid-mode=ON", "--enforce-gtid-consistency", "--performance-schema=ON")
}

const oldSite = `CREATE DATABASE shop CHARACTER SET latin2; USE shop;
CREATE USER old@'192.0.2.9' IDENTIFIED BY 'x'; GRANT ALL ON shop.* TO old@'192.0.2.9';
CREATE TABLE plain (n INT, engine CHAR(30) DEFAULT 'ENGINE=MyISAM') ENGINE=MyISAM ROW_FORMAT=FIXED;
CREATE TABLE t (id INT PRIMARY KEY, b BLOB, s TEXT CHARSET utf8mb4);
INSERT INTO t VALUES (1, X'00FF5C273B0AE95C', 'ü;\nUSE mysql; DEFINER=x');
CREATE DEFINER=old@'192.0.2.9' FUNCTION f(a INT) RETURNS TEXT CHARSET utf8mb4 DETERMINISTIC COMMENT 'it''s' RETURN CONCAT('ü\\;', a);
CREATE DEFINER=old@'192.0.2.9' VIEW a AS SELECT f(id) AS x FROM t;
CREATE VIEW b AS SELECT x FROM a;
SET time_zone = '+02:00';
CREATE EVENT e ON SCHEDULE EVERY 2 WEEK STARTS '2037-01-01 03:00' DISABLE DO DELETE FROM t;
SET sql_mode = 'NO_BACKSLASH_ESCAPES';
DELIMITER //
CREATE DEFINER=old@'192.0.2.9' TRIGGER g BEFORE INSERT ON t FOR EACH ROW BEGIN SET NEW.s = '\'; SET NEW.b = 'b'; END//`

// loadSite is a server with an application's data.
type loadSite struct {
	*testkit.Server
	root Admin
}

func existingServer(t *testing.T, programs testkit.Programs, options ...string) {
	server := testkit.StartServer(t, testkit.ServerConfig{Programs: programs, Args: append(options, "--log-bin=binlog", "--binlog-ignore-db=scratch", "--max-connect-errors=500")})
	s := loadSite{server, Admin{Socket: server.Socket(), User: "root"}}
	s.load(t, strings.NewReader(oldSite), sqlload.Options{Script: true})
	t.Run("survey", s.survey)
	t.Run("all databases", s.allDatabases)
	t.Run("every sql_mode", s.everyMode)
	t.Run("events stay off", s.eventsStayOff)
	if s.Pick("MariaDB", "") != "" {
		t.Run("history", s.history)
	}
	t.Run("retyped files", s.retypedFiles)
	t.Run("bad files", s.badFiles)
	t.Run("long writes", s.longWrites)
	t.Run("disables events", s.disablesEvents)
	t.Run("recertifies", s.recertifies)
	t.Run("inherits", s.inherits) // last, because it changes the options
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func (s loadSite) load(t *testing.T, in io.Reader, o sqlload.Options) sqlload.Report {
	t.Helper()
	report, err := s.root.Load(t.Context(), in, o)
	must(t, err)
	return report
}

func (s loadSite) ask(t *testing.T, queries ...string) string {
	t.Helper()
	results, err := s.root.query(t.Context(), queries...)
	must(t, err)
	return fmt.Sprint(results)
}

func (s loadSite) dump(t *testing.T, flags string) []byte {
	program := s.Pick("mariadb-dump", filepath.Join(filepath.Dir(s.Command()[0]), "../bin/mysqldump"))
	text, err := exec.CommandContext(t.Context(), program, append([]string{"--no-defaults", "-uroot", "-S", s.Socket()}, strings.Fields(flags)...)...).Output()
	must(t, err)
	return text
}

func zipped(t *testing.T, text []byte) *bytes.Buffer {
	var packed bytes.Buffer
	w := gzip.NewWriter(&packed)
	_, err := w.Write(text)
	must(t, errors.Join(err, w.Close()))
	return &packed
}

func (s loadSite) allDatabases(t *testing.T) {
	data := []string{
		"SELECT HEX(b), s, x FROM shop.t, shop.b", "SHOW CREATE DATABASE shop", "SHOW COLUMNS FROM shop.plain",
		"SELECT STARTS, TIME_ZONE, STATUS FROM information_schema.EVENTS",
		"SELECT ROUTINE_COMMENT, SQL_MODE, IS_DETERMINISTIC FROM information_schema.ROUTINES WHERE ROUTINE_SCHEMA = 'shop'",
	}
	own := []string{"SELECT User, Host FROM mysql.user WHERE User <> 'definer_old' ORDER BY 1, 2", s.Pick("SELECT @@gtid_slave_pos", "SELECT @@gtid_purged"), "SHOW REPLICA STATUS"}
	want := s.ask(t, data...)
	text := s.dump(t, "--all-databases --events --flush-privileges "+s.Pick("--master-data --gtid --apply-slave-statements", "--source-data --routines"))
	must(t, s.root.Exec(t.Context(), "DROP DATABASE shop", "DROP USER old@'192.0.2.9'", "CREATE USER zero_agent", "FLUSH BINARY LOGS"))
	want += s.ask(t, own...)

	report := s.load(t, zipped(t, text), sqlload.Options{})
	if got := s.ask(t, data...) + s.ask(t, own...); got != want {
		t.Errorf("got  %s\nwant %s", got, want)
	}
	end, err := s.BinlogEnd(t.Context())
	must(t, err)
	if logged := s.ask(t, "SHOW BINLOG EVENTS IN '"+end["File"]+"'"); !strings.Contains(logged, "CREATE TABLE `t`") || strings.Contains(logged, "columns_priv") {
		t.Errorf("the binary log has %.3000s", logged)
	}
	if !slices.Equal(report.Accounts, []string{"old@192.0.2.9"}) || len(report.Definers) != 1 || len(report.Undumped) > 0 || !slices.Contains(report.LeftOut, "the database mysql") {
		t.Errorf("%+v", report)
	}
	if got := s.ask(t, "INSERT INTO shop.t (id) VALUES (2)", "SELECT s FROM shop.t WHERE id = 2"); !strings.Contains(got, `s:\]`) {
		t.Errorf("the trigger has left %s", got)
	}
	t.Log(strings.Join(report.Lines(), "\n"))

	if report := s.load(t, bytes.NewReader(s.dump(t, "shop t plain")), sqlload.Options{Database: "copy"}); len(report.Undumped) != 2 {
		t.Errorf("a dump with the defaults: %+v", report)
	}
	if got := s.ask(t, "SHOW CREATE TABLE copy.plain"); !strings.Contains(got, ") ENGINE="+s.Pick("MyISAM", "InnoDB")) {
		t.Error(got)
	}
}

func (s loadSite) retypedFiles(t *testing.T) {
	must(t, s.root.Exec(t.Context(), "CREATE DATABASE typed", "CREATE TABLE typed.t (b BLOB, s TEXT CHARSET utf8mb4)", "INSERT INTO typed.t VALUES (X'FFE9', 'cafe')"))
	whole := string(s.dump(t, "typed"))
	load := func(text string, accept bool) error {
		_, err := s.root.Load(t.Context(), strings.NewReader(text), sqlload.Options{Replace: true, AcceptReplaced: accept})
		return err
	}
	must(t, load(strings.ReplaceAll(whole, "\n", "  \n"), false))
	latin1 := strings.Replace(whole, "cafe", "caf\xe9", 1)
	if err := load(latin1, false); !errors.Is(err, sqlload.ErrReplaced) {
		t.Errorf("a Latin-1 letter: %v", err)
	}
	must(t, load(latin1, true))
	for text, says := range map[string]string{"\xff\xfe-\x00-\x00": "UTF-16", "mysqldump: [Warning] a password\n" + whole: "message of the dump program"} {
		if err := load(text, false); err == nil || !strings.Contains(err.Error(), says) {
			t.Errorf("want %q: %v", says, err)
		}
	}
	must(t, s.root.Exec(t.Context(), "DROP DATABASE typed"))
}

func (s loadSite) badFiles(t *testing.T) {
	whole, bare := s.dump(t, "shop"), s.dump(t, "--skip-comments --databases shop")
	packed, rows := zipped(t, whole).Bytes(), []byte("INSERT INTO")
	before, err := s.Position(t.Context())
	must(t, err)
	for name, text := range map[string][]byte{
		"empty": nil, "between statements": whole[:bytes.Index(whole, rows)], "in a statement": whole[:bytes.Index(whole, rows)+30],
		"without comments": bare[:bytes.Index(bare, rows)], "gzip": packed[:len(packed)-3],
	} {
		if _, err := s.root.Load(t.Context(), bytes.NewReader(text), sqlload.Options{Replace: true}); !errors.Is(err, sqlload.ErrCutOff) {
			t.Errorf("%s: %v", name, err)
		}
	}
	if _, err := s.root.Load(t.Context(), bytes.NewBuffer(whole), sqlload.Options{}); !errors.Is(err, sqlload.ErrOccupied) {
		t.Errorf("over existing tables: %v", err)
	}
	s.load(t, strings.NewReader("DROP USER 'zero_agent'; SET PASSWORD = 'x'; DELETE FROM mysql.db; DROP DATABASE IF EXISTS sys"), sqlload.Options{Script: true})
	if after, err := s.Position(t.Context()); after != before {
		t.Errorf("the position went from %s to %s (%v)", before, after, err)
	}
	s.load(t, bytes.NewReader(bare), sqlload.Options{Replace: true})

	for text, line := range map[string]int{"USE shop;\n\nINSERT INTO t (id)\nVALUES (1);\n": 3, "USE shop; BEGIN;\nDELETE FROM t;": 2} {
		_, err = s.root.Load(t.Context(), strings.NewReader(text), sqlload.Options{Replace: true})
		if at, ok := errors.AsType[*sqlload.LineError](err); !ok || at.Line != line {
			t.Errorf("%q: %v", text, err)
		}
	}
	fence := func(int, int64) { must(t, s.root.Exec(t.Context(), "SET GLOBAL read_only = 1")) }
	if _, err := s.root.Load(t.Context(), strings.NewReader("CREATE DATABASE late;"), sqlload.Options{Progress: fence}); !errors.Is(err, sqlload.ErrReadOnly) {
		t.Errorf("after a fence: %v", err)
	}
}
