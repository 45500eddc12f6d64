package backups

import (
	"fmt"
	"slices"
	"testing"

	"github.com/zerokeeper/zero/agent/backup/restore"
	"github.com/zerokeeper/zero/jepsen/fleet"
	"github.com/zerokeeper/zero/transport/api"
)

// Each server process counts its Xids from 1, so the replayed transactions repeat them. MySQL 8.4 cuts such a relay log short.
func TestMySQLRestoreAcrossRestarts(t *testing.T) {
	fleet.Variant(t, "TestMySQLLostSite")
	l := newLoneMySQL(t, 1, true)
	l.background(l.binlogs.Run)
	l.background(l.backups.Run)
	l.sql("SET GLOBAL read_only=0", "CREATE DATABASE app", "CREATE TABLE app.t (n INT)")
	must(t, l.backups.Start("backup"))
	l.until("backup", api.TaskDone)
	for range 2 {
		l.server.Kill()
		must(t, l.server.Start(t.Context()))
		l.sql("SET GLOBAL read_only=0")
		l.sql(slices.Repeat([]string{"INSERT INTO app.t VALUES (1)"}, 300)...)
	}
	l.verified()
	report, err := restore.Request{Archive: l.archive}.Drill(t.Context(), l.dir)
	if err != nil || report.Position != l.position() || fmt.Sprint(report.Tables) != "[{app t 600}]" {
		t.Errorf("want 600 rows at %s: %+v, %v", l.position(), report, err)
	}
}
