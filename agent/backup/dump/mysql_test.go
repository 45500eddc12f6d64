package dump

import (
	"database/sql"
	"errors"
	"fmt"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/jepsen/testkit"
)

var mysqlShop = []string{
	"SET NAMES utf8mb4, sql_mode='NO_AUTO_VALUE_ON_ZERO'", "CREATE DATABASE shop CHARACTER SET latin1", "USE shop",
	"CREATE TABLE customers (id INT PRIMARY KEY)", "INSERT INTO customers VALUES (1), (2)", "CREATE TABLE log (what TEXT)",
	"CREATE TABLE `in.voi``ces ü` (id INT AUTO_INCREMENT PRIMARY KEY, customer INT, parent INT, twice INT AS (hidden*2) STORED, hidden INT DEFAULT 5 INVISIBLE, " +
		"token VARCHAR(40) DEFAULT (UUID()), KEY ((customer + 1)), CONSTRAINT positive CHECK (hidden >= 0), CHECK (hidden < 99), " +
		"CONSTRAINT buyer FOREIGN KEY (customer) REFERENCES customers (id) ON DELETE CASCADE, FOREIGN KEY (parent) REFERENCES `in.voi``ces ü` (id))",
	"CREATE TRIGGER noted AFTER INSERT ON `in.voi``ces ü` FOR EACH ROW BEGIN INSERT INTO shop.log VALUES (';;ü'); END",
	"INSERT INTO `in.voi``ces ü` (id, customer, parent, hidden) VALUES (0, 1, NULL, 6), (7, 2, 0, 7)",
	"CREATE TABLE kinds (at TIMESTAMP(6) NULL, day DATE AS (DATE(at)) STORED, f FLOAT DEFAULT 1.2345678, b BIT(9), e ENUM('','👍','👎') CHARSET utf8mb4 DEFAULT '👎', " +
		"v VARCHAR(9) CHARSET utf8mb4 DEFAULT 'a😀?', l TEXT, j JSON, p POINT SRID 4326, big LONGBLOB /*!90000 , vec VECTOR(2) DEFAULT (TO_VECTOR('[1,2]')) */)",
	`INSERT INTO kinds (at, f, b, e, l, j, p, big) VALUES ('2026-01-01 23:00:00.5', 1.23456789, b'100000001', '👍', 'grüße', '{"a": [1.5, "😀\\\\"]}', ` +
		`ST_SRID(POINT(1, 2), 4326), REPEAT(x'ff27', 400000)), (NULL, NULL, 0, 'bad', '', JSON_ARRAY(REPEAT('€', 200000)), NULL, '')`,
	"CREATE TABLE parts (v INT) PARTITION BY HASH (v) PARTITIONS 2", "INSERT INTO parts VALUES (41), (42)",
	"CREATE FUNCTION doubled(v INT) RETURNS INT DETERMINISTIC RETURN v * 2",
	"CREATE VIEW z AS SELECT doubled(id) AS v, 'ü' AS t FROM customers", "CREATE VIEW a AS SELECT * FROM z",
	"CREATE EVENT wipe ON SCHEDULE EVERY 1 DAY STARTS '2037-01-01 00:00:00' DISABLE ON SLAVE DO DELETE FROM shop.customers",
	"CREATE USER loader@'127.0.0.1', few@'127.0.0.1'", "GRANT ALL ON *.* TO loader@'127.0.0.1'",
	"GRANT CREATE, INSERT, SELECT, ALTER, DROP, REFERENCES ON *.* TO few@'127.0.0.1'",
}

func TestMySQLDump(t *testing.T) {
	testkit.NeedMySQL(t)
	db := testkit.StartServer(t, testkit.ServerConfig{Programs: testkit.MySQL(), Args: []string{"--default-time-zone=-05:00"}})
	b := bench{t, db}
	client := func(text string, args ...string) (string, error) {
		args = slices.Concat([]string{"--no-defaults", "-N", "-uroot", "-S", db.Socket()}, args)
		cmd := exec.CommandContext(t.Context(), testkit.MySQLProgram("mysql"), args...)
		cmd.Stdin = strings.NewReader(text)
		out, err := cmd.CombinedOutput()
		return string(out), err
	}
	query := func(text string) string {
		t.Helper()
		out, err := client("SET NAMES utf8mb4; " + text)
		if err != nil {
			t.Fatalf("%.200s: %v: %.500s", text, err, out[max(0, len(out)-500):])
		}
		return out
	}
	rowsOf := func(database string) string {
		return query("USE " + database + "; SELECT *, hidden FROM `in.voi``ces ü`; SELECT * FROM customers; SELECT * FROM log; SELECT * FROM parts ORDER BY v; " +
			"SELECT at, day, f+0e0, b+0, e+0, e, v, HEX(l), SHA2(j, 224), HEX(p), SHA2(big, 224), DEFAULT(f)+0e0, DEFAULT(e), DEFAULT(v) FROM kinds")
	}
	const definitions = "USE shop; SHOW TABLES; SHOW CREATE TABLE `in.voi``ces ü`; SELECT * FROM a; " +
		"SELECT trigger_name, event_object_table, action_statement FROM information_schema.triggers WHERE trigger_schema = 'shop'"
	b.must(db.Exec(t.Context(), mysqlShop...))
	rows, defined, whole, table := rowsOf("shop"), query(definitions), Name{Database: "shop"}, Name{"shop", invoices}
	asFew := func(s Selection) (r Result, err error) {
		err = b.visit(func(from *sql.Conn) error {
			return mysql.Login{User: "few", Password: noPassword}.Visit(t.Context(), db.Addr(), func(to *sql.Conn) (err error) {
				r, err = s.Load(t.Context(), from, to)
				return err
			})
		})
		return r, err
	}

	r, err := asFew(Selection{whole, Name{Database: "copy"}})
	b.must(err)
	b.equal(rowsOf("copy"), rows)
	b.equal(fmt.Sprint(r.Tables, r.Rows, len(r.Warnings)), "5 10 5")
	b.undoDelete(client)
	b.needsRights(client)
	_, err = asFew(Selection{table, Name{"shop", "back"}})
	b.must(err)
	query("INSERT INTO shop.back (customer, parent) VALUES (99, 7); DROP TABLE shop.back")
	if _, err := asFew(Selection{table, Name{"shop", "a"}}); !errors.Is(err, ErrRefused) || !strings.Contains(err.Error(), ": the name is taken") {
		t.Errorf("a taken name: %v", err)
	}

	query(`CREATE DATABASE docs; USE docs; CREATE TABLE t (id SERIAL, j JSON);
		INSERT INTO t (j) VALUES (JSON_OBJECT('a"<\\\\ü\\n', JSON_ARRAY(1.10, JSON_OBJECT('', -0.500)), '*', 12345678901234567890.123)), (CAST(2.50 AS JSON)),
			(JSON_ARRAY(1.0, 0.0, 0.00, -0e0, 1e0, 1e15, 1e14, 1e-15, 1e-16, 1e300/7, 1000000000000000.0, 0.0000000000000001, 100000000000000000000, ~0)),
			(JSON_ARRAY(REPEAT('x', 600000), 1.10)), (NULL), ('null');
		INSERT INTO t (j) WITH RECURSIVE n (i) AS (SELECT 1 UNION ALL SELECT i+1 FROM n WHERE i < 999)
			SELECT JSON_ARRAY(RAND(i), RAND(i) * POW(10, i % 50 - 25), CAST(RAND(i) * POW(10, i % 30 - 10) AS DECIMAL(50, 20)), ROUND(RAND(i) * 1000, i % 16)) FROM n;
		INSERT INTO t (j) VALUES (JSON_OBJECT('at', JSON_ARRAY(NOW()))), (CAST(CURDATE() AS JSON)), (JSON_ARRAY(x'ff'));
		CREATE TABLE k (ts TIMESTAMP(3), b BIT(9), w BIT(64), vb VARBINARY(9), bi BINARY(2), tb TINYBLOB, bl BLOB, mb MEDIUMBLOB, lb LONGBLOB, u INT UNSIGNED, t TIME, d DATE);
		SET sql_mode = 'ALLOW_INVALID_DATES';
		INSERT INTO k VALUES (NOW(3), 261, ~0, x'ff', x'fe', x'00', REPEAT(x'ff', 70), x'80', REPEAT(x'ff', 500000), 1, '-10:00:01', '2020-02-30'),
			(NOW(), 0, 0, '', '', '', '', '', '', 4294967295, '31:59:59', '0000-00-00');
		INSERT INTO t (j) SELECT JSON_ARRAY(ts, JSON_OBJECT('bb', JSON_ARRAY(b, JSON_OBJECT('w', w)), 'c', vb), bi, tb, bl, mb, lb, u, t, d, CONCAT(d), NULL, TRUE,
			1.5, CAST(1 AS DECIMAL), 4294967295, 4294967296, CAST(4294967296 AS UNSIGNED), 'base64:type15:YQ==', JSON_ARRAY()) FROM k;
		INSERT INTO t (j) WITH RECURSIVE n (i) AS (SELECT 1 UNION ALL SELECT i+1 FROM n WHERE i < 100) SELECT JSON_ARRAYAGG(ts) FROM n, k;
		INSERT INTO t (j) VALUES (CONCAT(REPEAT('[', 99), 1, REPEAT(']', 99)))`)
	r, err = asFew(Selection{Name{"docs", "t"}, Name{"docs", "back"}})
	b.must(err)
	b.equal(query("SELECT SUM(a.j <> b.j), SUM(CAST(a.j AS CHAR) <> CAST(b.j AS CHAR)) FROM docs.t a JOIN docs.back b USING (id)"), "0\t0\n")
	const types = "SELECT JSON_TYPE(j), JSON_TYPE(v) FROM docs.%s, JSON_TABLE(j, '$[*]' COLUMNS (n FOR ORDINALITY, v JSON PATH '$')) x WHERE id > 1000 ORDER BY id, n"
	b.equal(query(fmt.Sprintf(types, "back")), query(fmt.Sprintf(types, "t")))
	b.equal(fmt.Sprint(r.Warnings), "[]")
	query("USE docs; CREATE TABLE edge (j JSON); UPDATE k SET ts = FROM_UNIXTIME(1), t = '838:59:59'; INSERT INTO edge SELECT JSON_ARRAY(ts, t) FROM k")
	r, err = asFew(Selection{Name{"docs", "edge"}, Name{"docs", "edge2"}})
	b.must(err)
	if len(r.Warnings) != 1 || !strings.Contains(r.Warnings[0], "another JSON_TYPE") {
		t.Errorf("the warnings about JSON: %q", r.Warnings)
	}

	changed := strings.Replace(b.print(Selection{Name{"shop", "parts"}, Name{"partial", "parts"}}), "(42)", "(43)", 1)
	out, _ := client(changed, "--force")
	if names := query("SHOW TABLES FROM partial"); !strings.HasPrefix(names, "zero_partial_") || !strings.Contains(out, "the loaded rows differ from the restored rows of shop.parts") {
		t.Errorf("a changed row: %s: %s", names, out)
	}
	if !strings.Contains(out, "other values: `v`;") {
		t.Errorf("the column is not named: %s", out)
	}
	b.cleans(query)

	text := b.print(Selection{whole, whole})
	if out, err := client(text); err == nil || !strings.Contains(out, "the name is taken") {
		t.Errorf("%v: %s", err, out)
	}
	_, _ = client(text, "--force") // it fails in many ways
	b.equal(rowsOf("shop"), rows)
	query("DROP DATABASE shop")
	query(text)
	b.equal(rowsOf("shop"), rows)
	b.equal(query(definitions), defined)
	b.equal(query("SELECT status FROM information_schema.events"), "DISABLED\n")
}
