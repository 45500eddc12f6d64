package backups

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/zerokeeper/zero/agent/backup/restore"
	"github.com/zerokeeper/zero/jepsen/fleet"
	"github.com/zerokeeper/zero/transport/api"
)

func TestDrillComparesRows(t *testing.T) {
	fleet.Variant(t, "TestRestore")
	t.Parallel()
	drillComparesRows(newLone(t))
}

func TestMySQLDrillComparesRows(t *testing.T) {
	fleet.Variant(t, "TestDrillComparesRows")
	t.Parallel()
	l := newLoneMySQL(t, 1, true)
	l.background(l.binlogs.Run)
	l.background(l.backups.Run)
	drillComparesRows(l)
}

// Every transaction of the load changes app.hot, so its checksum matches at one position only.
func drillComparesRows(l *lone) {
	l.sql("SET GLOBAL read_only=0, GLOBAL binlog_format=ROW", "CREATE DATABASE IF NOT EXISTS app", "USE app",
		"CREATE TABLE hot (id INT PRIMARY KEY, n BIGINT)", "INSERT INTO hot VALUES (0,0),(1,0),(2,0),(3,0),(4,0),(5,0),(6,0),(7,0)",
		"CREATE TABLE cold (id INT PRIMARY KEY, at TIMESTAMP DEFAULT NOW(), v TEXT)",
		"INSERT INTO cold (id, v) SELECT a.id+8*b.id+64*c.id+512*d.id, 'é' FROM hot a, hot b, hot c, hot d",
		"CREATE TABLE volatile (n INT) ENGINE=MEMORY", "INSERT INTO volatile VALUES (1)")
	must(l.T, l.backups.Start("backup"))
	l.until("backup", api.TaskDone)

	drill := func() (restore.Report, error) {
		l.sql("SET binlog_format=ROW", "UPDATE app.volatile SET n=n+1") // the replay then pauses under a filter
		from := l.value("SELECT SUM(n) FROM app.hot")
		var stops []func()
		for id := range 4 {
			stops = append(stops, l.background(func(ctx context.Context) {
				for ctx.Err() == nil {
					if _, err := l.server.DB().Exec(fmt.Sprint("UPDATE app.hot SET n=n+1 WHERE id=", id)); err != nil {
						l.Error(err)
						return
					}
					time.Sleep(5 * time.Millisecond) // bounds the replay
				}
			}))
		}
		l.awaitValue("SELECT SUM(n) > "+from+"+20 FROM app.hot", "1")
		conn, err := l.server.DB().Conn(l.Context())
		must(l.T, err)
		live, err := restore.ReadChecksums(l.Context(), conn, "primary", time.Hour)
		must(l.T, err)
		discard(conn)
		for _, stop := range stops {
			stop()
		}
		l.sql("UPDATE app.hot SET n=n+1 WHERE id=0")
		l.secure()
		return restore.Request{Archive: l.archive, Live: live}.Drill(l.Context(), l.dir)
	}
	report, err := drill()
	must(l.T, err)
	if c := report.Compared; c.Tables != 2 || c.Rows != 8+4096 || len(c.Uncompared) != 1 || c.Uncompared[0].Table != "app.volatile" {
		l.Errorf("a sound archive: %+v", c)
	}

	l.sql("SET sql_log_bin=0", "INSERT INTO app.hot VALUES (9,0)", "UPDATE app.cold SET v='e' WHERE id=500", "CREATE TABLE app.unlogged (n INT)", "SET sql_log_bin=1")
	if report, err = drill(); report.Backup == "" {
		l.Error("the report does not name the backup")
	}
	for _, want := range []string{"app.hot has 8 rows, and the primary had 9", "app.cold has other values up to id = 999", "app.unlogged"} {
		if !errors.Is(err, restore.ErrRows) || !strings.Contains(err.Error(), want) {
			l.Errorf("want %q: %v", want, err)
		}
	}
}

// discard keeps a session with changed settings out of its pool.
func discard(conn *sql.Conn) { _ = conn.Raw(func(any) error { return driver.ErrBadConn }) }
