package dump

import (
	"database/sql"
	"errors"
	"fmt"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/jepsen/testkit"
)

// shop has what a dump can get wrong.
var shop = []string{
	"SET NAMES utf8mb4, time_zone='+09:00', sql_mode='NO_AUTO_VALUE_ON_ZERO'", "CREATE DATABASE shop CHARACTER SET latin1 COMMENT 'it''s live'", "USE shop",
	"CREATE SEQUENCE numbers NOCACHE", "CREATE TABLE customers (id INT PRIMARY KEY)", "INSERT INTO customers VALUES (1), (2)",
	"CREATE TABLE log (what TEXT) ENGINE=MyISAM", "CREATE TABLE logs (what TEXT) ENGINE=MERGE UNION=(log) INSERT_METHOD=LAST",
	"CREATE TABLE `in.voi``ces ü` (id INT AUTO_INCREMENT PRIMARY KEY, customer INT, parent INT, n BIGINT NOT NULL DEFAULT NEXTVAL(numbers) COMMENT 'nextval(x), CONSTRAINT', " +
		"twice INT AS (hidden*2) STORED, thrice INT AS (hidden*3), hidden INT INVISIBLE DEFAULT 5, CONSTRAINT positive CHECK (hidden >= 0), " +
		"CONSTRAINT buyer FOREIGN KEY (customer) REFERENCES customers (id) ON DELETE CASCADE ON UPDATE SET NULL, " +
		"CONSTRAINT tree FOREIGN KEY (parent) REFERENCES `in.voi``ces ü` (id))",
	"CREATE OR REPLACE TRIGGER noted AFTER INSERT ON shop.`in.voi``ces ü` FOR EACH ROW BEGIN INSERT INTO shop.log VALUES (';;ü'); END",
	"CREATE TRIGGER earlier AFTER INSERT ON `in.voi``ces ü` FOR EACH ROW PRECEDES noted INSERT INTO log VALUES ('first')",
	"INSERT INTO `in.voi``ces ü` (id, customer, parent, hidden) VALUES (0, 1, NULL, 6), (7, 2, 0, 7)",
	"CREATE TABLE kinds (at TIMESTAMP(6) NULL DEFAULT '2020-01-01 09:00:00', d DATE, f FLOAT, g DOUBLE, m DECIMAL(30,10), b BIT(9), e ENUM('','1','x'), s SET('a','ü'), y YEAR, " +
		"l TEXT, u TEXT CHARSET utf8mb4, w VARCHAR(9) CHARSET utf16, j JSON, p POINT, i INET6, k BINARY(3), big LONGBLOB, long_text LONGTEXT CHARSET utf8mb4) ENGINE=Aria",
	`INSERT INTO kinds VALUES ('2021-03-28 02:30:00.5', '0000-00-00', 1.23456789, 1e-300, 12345678901234567890.0123456789, b'100000001', 'bad', 'a,ü', 0, ` +
		`'grüße', 'a''\\\0\r\n😀', 'ü', '{"a": 1}', POINT(1, 2), '::1', x'00ff', REPEAT(x'ff27', 1500000), REPEAT('€', 200000)), ` +
		`(NULL, NULL, -3.4e38, 0, 0, 0, '', '', 2000, '', '', '', NULL, NULL, NULL, '', '', '')`,
	"CREATE TABLE prices (v INT) WITH SYSTEM VERSIONING", "INSERT INTO prices VALUES (1)", "UPDATE prices SET v = 2",
	"CREATE TABLE parts (v INT) PARTITION BY HASH (v) PARTITIONS 2", "INSERT INTO parts SELECT seq FROM seq_1_to_100",
	"CREATE FUNCTION doubled(v INT) RETURNS INT DETERMINISTIC RETURN v * 2",
	"CREATE VIEW z AS SELECT doubled(id) AS v, 'ü' AS t FROM customers", "CREATE VIEW a AS SELECT * FROM z",
	"CREATE TABLE gone (v INT)", "CREATE VIEW broken AS SELECT * FROM gone", "DROP TABLE gone",
	"CREATE EVENT wipe ON SCHEDULE EVERY 1 DAY STARTS '2037-01-01 00:00:00' DO DELETE FROM shop.customers",
	"SET sql_mode='ORACLE', NAMES latin1", "CREATE TRIGGER foreign_born BEFORE UPDATE ON customers FOR EACH ROW BEGIN :NEW.id := LENGTH('\xfc\\\\'); END", "SET NAMES utf8mb4",
	"SET sql_mode='ANSI_QUOTES'", `CREATE PROCEDURE "pro cedure"() BEGIN DELETE FROM "log"; END`,
	"CREATE USER loader@localhost, loader@'127.0.0.1'", "GRANT ALL ON *.* TO loader@localhost, loader@'127.0.0.1'",
}

const invoices = "in.voi`ces ü"

func noPassword() (string, error) { return "", nil }

type bench struct {
	*testing.T
	db *testkit.Server
}

func (b bench) must(err error) {
	b.Helper()
	if err != nil {
		b.Fatal(err)
	}
}

func (b bench) visit(f func(*sql.Conn) error) error {
	return mysql.Login{User: "loader", Password: noPassword}.Visit(b.Context(), b.db.Addr(), f)
}

func (b bench) print(s Selection) string {
	b.Helper()
	var out strings.Builder
	b.must(b.visit(func(from *sql.Conn) error {
		_, err := s.Print(b.Context(), from, &out)
		return err
	}))
	return out.String()
}

func (b bench) load(s Selection) (r Result, err error) {
	err = b.visit(func(from *sql.Conn) error {
		return b.visit(func(to *sql.Conn) (err error) {
			r, err = s.Load(b.Context(), from, to)
			return err
		})
	})
	return r, err
}

// client runs SQL through the program mariadb, and returns the output.
func (b bench) client(text string, args ...string) (string, error) {
	cmd := exec.CommandContext(b.Context(), "mariadb", slices.Concat([]string{"--no-defaults", "-N", "-uroot", "-S", b.db.Socket()}, args)...)
	cmd.Stdin = strings.NewReader(text)
	out, err := cmd.CombinedOutput()
	return string(out), err
}

func (b bench) query(text string) string {
	b.Helper()
	out, err := b.client("SET NAMES utf8mb4; " + text)
	if err != nil {
		b.Fatalf("%.200s: %v: %.500s", text, err, out[max(0, len(out)-500):])
	}
	return out
}

// rows describes a database's rows without the code under test.
func (b bench) rows(database string) string {
	return b.query("USE " + database + "; SELECT *, hidden FROM `in.voi``ces ü`; SELECT * FROM customers; SELECT * FROM log; SELECT * FROM parts ORDER BY v; " +
		"SELECT *, row_start, row_end FROM prices FOR SYSTEM_TIME ALL ORDER BY v; SELECT next_not_cached_value FROM numbers; " +
		"SELECT at, d, f+0e0, g, m, b+0, e+0, s, y, HEX(l), HEX(u), HEX(w), j, HEX(p), i, HEX(k), MD5(big), MD5(long_text) FROM kinds")
}

func (b bench) definitions() string {
	return b.query("SHOW CREATE DATABASE shop; USE shop; SHOW TABLES; SHOW CREATE TABLE `in.voi``ces ü`; SHOW CREATE TABLE kinds; SHOW CREATE TABLE logs; " +
		"SELECT * FROM a; SHOW CREATE PROCEDURE `pro cedure`; SELECT event_name, starts, time_zone FROM information_schema.events; " +
		"SELECT trigger_name, event_object_table, action_order, action_statement, sql_mode, character_set_client FROM information_schema.triggers WHERE trigger_schema = 'shop' ORDER BY 1")
}

func (b bench) equal(got, want string) {
	b.Helper()
	if got != want {
		b.Errorf("got\n%s\nwant\n%s", got, want)
	}
}

func TestDump(t *testing.T) {
	testkit.Need(t, "mariadb")
	// The large value is more than half of the largest packet.
	db := testkit.StartServer(t, testkit.ServerConfig{Args: []string{"--max-allowed-packet=4M", "--default-time-zone=-05:00"}})
	b := bench{t, db}
	b.must(db.Exec(t.Context(), shop...))
	rows, whole, table := b.rows("shop"), Name{Database: "shop"}, Name{"shop", invoices}
	run := func(name string, test func(bench)) { t.Run(name, func(t *testing.T) { test(bench{t, db}) }) }

	run("a copy of a database leads nowhere else", func(b bench) {
		r, err := b.load(Selection{whole, Name{Database: "copy"}})
		b.must(err)
		b.equal(b.rows("copy"), rows)
		b.equal(fmt.Sprint(r.Tables, r.Rows, len(r.Warnings)), "7 112 10")
		b.query("USE copy; INSERT INTO `in.voi``ces ü` (customer) VALUES (2); DELETE FROM `in.voi``ces ü` WHERE id = 7; DELETE FROM customers")
		b.equal(b.query("SELECT COUNT(*) FROM copy.`in.voi``ces ü`; SELECT schema_comment FROM information_schema.schemata WHERE schema_name = 'copy'"), "0\nit's live\n")
		b.equal(b.rows("shop"), rows)
	})
	run("a copy of a table leads nowhere else", func(b bench) {
		r, err := b.load(Selection{table, Name{"shop", "back"}})
		b.must(err)
		b.query("INSERT INTO shop.back (customer, parent) VALUES (99, 7)")
		if out, err := b.client("INSERT INTO shop.back (parent) VALUES (99)"); err == nil || !strings.Contains(out, "REFERENCES `back`") || len(r.Warnings) != 5 {
			b.Errorf("%s, %q", out, r.Warnings)
		}
		b.equal(b.rows("shop"), rows)
		b.query("DROP TABLE shop.back")
	})
	run("the manual undoes a DELETE", func(b bench) { b.undoDelete(b.client) })
	run("the manual's privileges suffice", func(b bench) {
		b.query("CREATE USER few@localhost, few@'127.0.0.1'; GRANT CREATE, INSERT, SELECT, ALTER, DROP ON few.* TO few@localhost, few@'127.0.0.1'")
		login := mysql.Login{User: "few", Password: noPassword}
		b.must(b.visit(func(from *sql.Conn) error {
			return login.Visit(b.Context(), db.Addr(), func(to *sql.Conn) error {
				_, err := Selection{whole, Name{Database: "few"}}.Load(b.Context(), from, to)
				return err
			})
		}))
	})
	run("a copy has the defaults and members that SHOW CREATE cannot print", func(b bench) {
		b.query("CREATE DATABASE odd COLLATE utf8mb4_bin; USE odd; CREATE TABLE full (id INT, v VARCHAR(9) DEFAULT 'a😀?', f FLOAT DEFAULT -1.2345678e-20 COMMENT 'DEFAULT 1', " +
			"w CHAR(2) CHARSET utf16 NOT NULL DEFAULT '😀', g FLOAT UNSIGNED NOT NULL INVISIBLE DEFAULT 1.2345678, x FLOAT DEFAULT (id + 0.5), t TEXT DEFAULT '😀?', " +
			"e ENUM('it''s', '👍', '👎', '?') NOT NULL DEFAULT '👎', s SET('a', '👍', '👎') DEFAULT 'a,👎', k VARBINARY(3) DEFAULT x'ff3f', " +
			"c CHAR(1) CHARSET cp1251 DEFAULT x'98', KEY (v, f)); CREATE TABLE empty LIKE full; " +
			"ALTER TABLE empty ALTER f SET DEFAULT 16777215, ALTER g SET DEFAULT 1.2345678; INSERT INTO full (id, e, s) VALUES (1, '👍', '👍')")
		r, err := b.load(Selection{Name{Database: "odd"}, Name{Database: "odd2"}})
		b.must(err)
		b.equal(fmt.Sprint(r.Warnings), "[]")
		for _, name := range []string{"full", "empty"} {
			probe := fmt.Sprintf("INSERT INTO %s (id) VALUES (2); SELECT id, v, f+0e0, w, g+0e0, x, t, e, s, HEX(k), HEX(c) FROM %[1]s; SHOW CREATE TABLE %[1]s", name)
			b.equal(b.query("USE odd2; "+probe), b.query("USE odd; "+probe))
		}
	})
	run("a copy has the generated values, or says that it has not", func(b bench) {
		b.query("CREATE DATABASE days; USE days; CREATE TABLE local (at TIMESTAMP(3) NULL, day DATE AS (DATE(at)) STORED) WITH SYSTEM VERSIONING; " +
			"CREATE TABLE utc LIKE local; CREATE TABLE mixed LIKE local; CREATE TABLE epoch (at DATETIME, day TIMESTAMP AS (at) STORED); " +
			"INSERT INTO local (at) VALUES ('2026-01-01 23:00:00.5'), (NULL), ('1969-12-31 19:00:01'); INSERT INTO epoch (at) VALUES ('2026-01-01 23:00'); " +
			"INSERT INTO mixed (at) VALUES ('2026-01-01 23:00'); SET time_zone='+00:00'; " +
			"INSERT INTO mixed (at) VALUES ('2026-01-02 01:00'); INSERT INTO utc (at) VALUES ('2026-01-02 01:00')")
		const probe = "SELECT *, row_start, row_end FROM local; SELECT * FROM utc; SELECT * FROM epoch; SELECT at FROM mixed"
		r, err := b.load(Selection{Name{Database: "days"}, Name{Database: "days2"}})
		b.must(err)
		b.equal(b.query("USE days2; "+probe), b.query("USE days; "+probe))
		for _, said := range []string{strings.Join(r.Warnings, "\n"), b.query(b.print(Selection{Name{Database: "days"}, Name{Database: "days3"}}))} {
			if strings.Count(said, "generated") != 1 || !strings.Contains(said, ".mixed") {
				b.Errorf("said %q", said)
			}
		}
	})
	run("a generated value follows summer time", func(b bench) {
		// Summer time ends at 1000000000, so the hour before it repeats.
		b.query("USE mysql; INSERT INTO time_zone VALUES (9999, 'N'); INSERT INTO time_zone_name VALUES ('Seasons', 9999); " +
			"INSERT INTO time_zone_transition_type VALUES (9999, 0, 3600, 0, 'W'), (9999, 1, 7200, 1, 'S'); " +
			"INSERT INTO time_zone_transition VALUES (9999, 990000000, 1), (9999, 1000000000, 0); SET GLOBAL time_zone='Seasons'")
		defer b.query("SET GLOBAL time_zone='-05:00'")
		b.query("CREATE TABLE days.hours (at TIMESTAMP NULL DEFAULT NOW(), h INT AS (HOUR(at)) STORED); " +
			"SET timestamp=999999000; INSERT INTO days.hours () VALUES (); SET timestamp=1000001000; INSERT INTO days.hours () VALUES ()")
		r, err := b.load(Selection{Name{"days", "hours"}, Name{"days2", "hours"}})
		b.must(err)
		b.equal(b.query("SELECT UNIX_TIMESTAMP(at), h FROM days2.hours ORDER BY 1")+fmt.Sprint(r.Warnings), "999999000\t3\n1000001000\t3\n[]")
	})
	run("the rows arrive without a trigger, and the load fails", func(b bench) {
		b.query("USE few; CREATE TABLE inv (v INT); INSERT INTO inv VALUES (1); CREATE TRIGGER twice BEFORE INSERT ON inv FOR EACH ROW SET NEW.v = NEW.v * 2")
		inv := Name{"few", "inv"}
		text := b.print(Selection{inv, inv})
		b.query("DROP TABLE few.inv")
		out, err := b.client(text, "-ufew")
		if err == nil || !strings.Contains(out, "few.twice") || !strings.Contains(out, "ON `inv` FOR EACH ROW SET NEW.v = NEW.v * 2") || !strings.Contains(out, noTriggers) {
			b.Errorf("%v: %s", err, out)
		}
		b.equal(b.query("SELECT * FROM few.inv"), "1\n")
	})
	run("privileges are tried first, and names come last", func(b bench) { b.needsRights(b.client) })
	run("more tables than one RENAME takes", func(b bench) {
		text := "CREATE DATABASE many; USE many; CREATE TABLE z (id INT PRIMARY KEY); CREATE TABLE a (id INT, FOREIGN KEY (id) REFERENCES z (id));"
		for i := range renameBatch {
			text += fmt.Sprintf("CREATE TABLE t%d (id INT) ENGINE=MyISAM;", i)
		}
		b.query(text)
		_, err := b.load(Selection{Name{Database: "many"}, Name{Database: "many2"}})
		b.must(err)
		const probe = "SHOW TABLES; SHOW CREATE TABLE a; INSERT INTO z VALUES (1); INSERT INTO a VALUES (1)"
		b.equal(b.query("USE many2; "+probe), b.query("USE many; "+probe))
	})
	run("refusals", func(b bench) {
		for s, want := range map[Selection]error{
			{table, Name{"shop", "a"}}: ErrRefused, {whole, Name{Database: "mysql"}}: ErrRefused,
			{Name{"shop", "gone"}, Name{"shop", "x"}}: ErrMissing, {Name{Database: "gone"}, Name{Database: "x"}}: ErrMissing,
			{Name{"shop", "a"}, Name{"shop", "x"}}: ErrMissing, {Name{"shop", "logs"}, Name{"shop", "x"}}: ErrMissing,
		} {
			if _, err := b.load(s); !errors.Is(err, want) {
				b.Errorf("%v: %v", s, err)
			}
		}
		b.query("SET GLOBAL read_only=1")
		if _, err := b.load(Selection{table, Name{"shop", "x"}}); !errors.Is(err, ErrRefused) || !strings.Contains(err.Error(), "read-only") {
			b.Error(err)
		}
		b.query("SET GLOBAL read_only=0")
	})
	run("a partial load gets no name", func(b bench) {
		text := b.print(Selection{Name{"shop", "parts"}, Name{"partial", "parts"}})
		before, _, _ := strings.Cut(text, "SET @zero_whole = @zero_whole")
		for _, text := range []string{before, strings.Replace(text, "(42)", "(43)", 1), strings.Replace(text, "(42)", "(oops)", 1)} {
			out, _ := b.client(text, "--force")
			if names := b.query("SHOW TABLES FROM partial; DROP DATABASE partial"); !strings.HasPrefix(names, "zero_partial_") {
				b.Errorf("%s: %s", names, out)
			}
		}
		for row, want := range map[string]string{"(43),": "other values: `v`;", "": "99 of 100 rows have arrived"} {
			if out, _ := b.client(strings.Replace(text, "(42),", row, 1)); !strings.Contains(out, want) {
				b.Errorf("want %q: %s", want, out)
			}
			b.query("DROP DATABASE partial")
		}
		b.query("SET GLOBAL max_allowed_packet=2*1024*1024")
		defer b.query("SET GLOBAL max_allowed_packet=4*1024*1024")
		if _, err := b.load(Selection{whole, Name{Database: "partial"}}); err == nil || !strings.Contains(err.Error(), "incomplete restore") || !strings.Contains(err.Error(), "other values: `big`;") {
			b.Error(err)
		}
		b.cleans(b.query)
		b.query("CREATE DATABASE partial")
		b.equal(b.clean(Name{Database: "partial"}, false), "") // no load has created it
	})
	run("the SQL overwrites nothing, and undoes a DROP", func(b bench) {
		definitions, text := b.definitions(), b.print(Selection{whole, whole})
		if found := regexp.MustCompile(`(?i)\b(DROP|REPLACE|TRUNCATE)\b`).FindString(text); found != "" {
			b.Errorf("the SQL has %s", found)
		}
		if out, err := b.client(text); err == nil || !strings.Contains(out, "the name is taken") {
			b.Errorf("%v: %s", err, out)
		}
		b.equal(b.definitions(), definitions)
		_, _ = b.client(text, "--force") // it fails in many ways
		b.equal(b.rows("shop"), rows)
		b.query("DROP DATABASE shop")
		b.query(text)
		b.equal(b.rows("shop"), rows)
		b.equal(b.definitions(), strings.Replace(definitions, "broken\n", "", 1))
		b.equal(b.query("SELECT status FROM information_schema.events"), "DISABLED\n")

		text = b.print(Selection{table, table})
		b.query("DROP TABLE shop.`in.voi``ces ü`")
		b.query(text)
		b.equal(b.rows("shop"), rows)
		b.equal(b.definitions(), strings.Replace(definitions, "broken\n", "", 1))
	})
}

func TestParseName(t *testing.T) {
	for text, want := range map[string]Name{
		"a": {"a", ""}, "a.b-c": {"a", "b-c"}, "`a.b`.`c``d`": {"a.b", "c`d"},
		"": {}, "a.": {}, ".b": {}, "a.b.c": {}, "`a": {}, "a.`b `": {}, strings.Repeat("x", 65): {},
	} {
		if got, err := ParseName(text); got != want || (err != nil) != (want == Name{}) || err == nil && got.String() != text {
			t.Errorf("%q: %v, %v", text, got, err)
		}
	}
}
