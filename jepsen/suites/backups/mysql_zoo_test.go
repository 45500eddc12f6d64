package backups

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/zerokeeper/zero/agent/backup/crypt"
	"github.com/zerokeeper/zero/agent/backup/restore"
	"github.com/zerokeeper/zero/jepsen/testkit"
	"github.com/zerokeeper/zero/transport/api"
)

// mysqlZoo is what happens after the backup. Each entry has a session of its own.
var mysqlZoo = [][]string{
	{"XA COMMIT 'kept'", "XA ROLLBACK 'undone'"},
	{"SET binlog_row_value_options=PARTIAL_JSON, binlog_row_image=MINIMAL, binlog_transaction_compression=ON",
		"UPDATE zoo.docs SET j = JSON_REMOVE(JSON_SET(j, '$.price', 1.10, '$.at', NOW()), '$.old')"},
	{"SET binlog_row_image=NOBLOB, binlog_rows_query_log_events=ON", "UPDATE zoo.docs SET id = id + 10"},
	{"SET binlog_format=STATEMENT, time_zone='+05:30', lc_time_names=de_DE", "SET @v = 'covert'",
		"INSERT INTO zoo.notes (body) VALUES (CONCAT(@v, NOW(6), MONTHNAME(NOW()), 1/3, RAND(), LAST_INSERT_ID()))",
		"CREATE TEMPORARY TABLE zoo.docs (id INT)", "DELETE FROM zoo.docs", "DROP TABLE zoo.docs", "INSERT INTO zoo.notes (body) VALUES ('passing')"},
	{"FLUSH BINARY LOGS"},
	{"ALTER TABLE zoo.docs ADD added INT DEFAULT 7, ALGORITHM=INSTANT", "CREATE TABLE zoo.copied SELECT * FROM zoo.notes"},
	{"SET sql_generate_invisible_primary_key=ON", "CREATE TABLE zoo.keyless (n INT)", "INSERT INTO zoo.keyless VALUES (1), (1)", "DELETE FROM zoo.keyless LIMIT 1"},
	{"CREATE TABLESPACE later", "CREATE TABLE zoo.parts (n INT) PARTITION BY HASH (n) PARTITIONS 2", "INSERT INTO zoo.parts VALUES (1), (2)",
		"ALTER TABLE zoo.parts TRUNCATE PARTITION p0", "ALTER TABLE zoo.copied TABLESPACE later"},
	{"BEGIN", "INSERT INTO zoo.notes (body) VALUES (REPEAT('x', 3000000))", "SAVEPOINT s", "DELETE FROM zoo.notes", "ROLLBACK TO s", "COMMIT"},
	{"SET gtid_next='aaaaaaaa-0000-4000-8000-000000000001:9'", "INSERT INTO zoo.notes (body) VALUES ('after a hole')",
		"SET gtid_next='aaaaaaaa-0000-4000-8000-000000000001:4'", "INSERT INTO zoo.notes (body) VALUES ('in the hole')"},
	{"XA START 'open'", "INSERT INTO zoo.notes (body) VALUES ('still prepared')", "XA END 'open'", "XA PREPARE 'open'"},
}

// zooContent describes the tables, the prepared transactions and the GTIDs.
func zooContent(ctx context.Context, conn *sql.Conn) (string, error) {
	var all strings.Builder
	for _, query := range []string{
		"SELECT id, SHA2(body, 224) FROM zoo.notes ORDER BY id", "SELECT id, added, SHA2(j, 224), JSON_TYPE(j->'$.at') FROM zoo.docs", "SELECT COUNT(*) FROM zoo.copied",
		"SELECT my_row_id, n FROM zoo.keyless", "SELECT n FROM zoo.parts", "SELECT id FROM zoo.notes WHERE MATCH (body) AGAINST ('passing')",
		"XA RECOVER", "SELECT @@global.gtid_executed",
	} {
		rows, err := conn.QueryContext(ctx, query)
		if err != nil {
			return "", err
		}
		columns, err := rows.Columns()
		values := make([]any, len(columns))
		for i := range values {
			values[i] = new(string)
		}
		for err == nil && rows.Next() {
			err = rows.Scan(values...)
			for _, value := range values {
				fmt.Fprintf(&all, "%.200s\n", *value.(*string))
			}
		}
		if err = errors.Join(err, rows.Err(), rows.Close()); err != nil {
			return "", err
		}
	}
	return all.String(), nil
}

// The archive is encrypted. The backup has two prepared XA transactions, and the log has MySQL's rarer events.
func TestMySQLZoo(t *testing.T) {
	onlyLong(t)
	l := newLoneMySQL(t, 1, true)
	keyFile, recipient, err := crypt.Generate()
	must(t, errors.Join(err, os.WriteFile(l.dir+"/key", []byte(keyFile), 0o600)))
	l.keys, err = crypt.New([]string{recipient})
	must(t, err)
	l.connect(true)
	l.background(l.binlogs.Run)
	l.background(l.backups.Run)
	l.sql("SET GLOBAL read_only=0", "CREATE DATABASE zoo", "CREATE TABLE zoo.notes (id SERIAL, body LONGTEXT, FULLTEXT (body))",
		"CREATE TABLE zoo.docs (id INT PRIMARY KEY, j JSON)", "INSERT INTO zoo.docs VALUES (1, JSON_OBJECT('old', 1, 'price', 2.50, 'text', REPEAT('covert', 999)))")
	for _, name := range []string{"'kept'", "'undone'"} {
		l.sql("XA START "+name, "INSERT INTO zoo.notes (body) VALUES ("+name+")", "XA END "+name, "XA PREPARE "+name)
	}
	must(t, l.backups.Start("backup"))
	l.until("backup", api.TaskDone)
	for _, statements := range mysqlZoo {
		l.archiveEach(statements)
	}
	l.verified()
	conn, err := l.server.DB().Conn(t.Context())
	must(t, err)
	defer conn.Close()
	want, err := zooContent(t.Context(), conn)
	must(t, err)

	request := restore.Request{Archive: l.archive}
	if _, err := request.Drill(t.Context(), l.dir); !errors.Is(err, crypt.ErrNoKey) {
		t.Errorf("a drill without the key: %v", err)
	}
	request.Archive.Keys, err = l.keys.With(keyFile)
	must(t, err)
	report, err := request.Inspect(t.Context(), l.dir, func(ctx context.Context, conn *sql.Conn) error {
		got, err := zooContent(ctx, conn)
		return errors.Join(err, expect(got == want, "got\n%s\nwant\n%s", got, want))
	})
	must(t, errors.Join(err, expect(strings.Contains(fmt.Sprint(report.Warnings), "prepared XA transactions (1)"), "%+v", report)))
	l.readWithoutZero(report.Backup)
}

// archiveEach runs statements in a session of their own, and ends a segment after each.
func (l *lone) archiveEach(statements []string) {
	conn, err := l.server.DB().Conn(l.Context())
	must(l.T, err)
	defer func() { _ = conn.Raw(func(any) error { return driver.ErrBadConn }) }() // discards the session
	for _, statement := range statements {
		_, err := conn.ExecContext(l.Context(), statement)
		must(l.T, expect(err == nil, "%.200s: %v", statement, err))
		l.secure()
	}
}

// readWithoutZero types the commands for MySQL of docs/backup/storage.md.
func (l *lone) readWithoutZero(id string) {
	testkit.Need(l, "age", "zstd")
	page, err := os.ReadFile("../../../docs/backup/storage.md")
	must(l.T, err)
	block := regexp.MustCompile("(?s)```sh\n([^`]*mysqlbinlog[^`]*)```").FindSubmatch(page)
	segments, err := filepath.Glob(l.dir + "/storage/g/binlog/*/*.zst.age")
	must(l.T, errors.Join(err, expect(block != nil && len(segments) > 0, "the block is %q, the segments are %q", block, segments)))
	restored := l.TempDir()
	script := strings.NewReplacer("/mnt/backups/orders", l.dir+"/storage/g", "/etc/zero/backup.key", l.dir+"/key", "binlog/LOG/FROM-TO.zst.age", segments[0],
		"parts/ID", "parts/"+id, "/srv/restored", restored, "mysqlbinlog", testkit.MySQLProgram("mysqlbinlog")+" --no-defaults").Replace(string(block[1]))
	out, err := exec.CommandContext(l.Context(), "bash", "-euo", "pipefail", "-c", script).CombinedOutput()
	table, unread := os.ReadFile(restored + "/zoo/docs.ibd")
	if err != nil || unread != nil || !strings.Contains(string(out), "GTID_NEXT") || !strings.Contains(string(table), "covert") {
		l.Errorf("%s: %v, %v: %s", script, err, unread, out[max(0, len(out)-2000):])
	}
}
