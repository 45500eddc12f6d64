package backups

import (
	"encoding/json"
	"fmt"
	"net"
	"os"
	"strings"
	"testing"

	"github.com/zerokeeper/zero/agent/backup"
	"github.com/zerokeeper/zero/agent/backup/owner"
	"github.com/zerokeeper/zero/agent/backup/restore"
	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/jepsen/fleet"
	"github.com/zerokeeper/zero/jepsen/testkit"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/site"
)

func TestCopyByBackup(t *testing.T) {
	fleet.Variant(t, "TestPlannedMove")
	t.Parallel()
	copyByBackup(t, newLoneOf(t, 1), newLoneOf(t, 2))
}

func TestMySQLCopyByBackup(t *testing.T) {
	fleet.Variant(t, "TestPlannedMove")
	t.Parallel()
	source, standby := newLoneMySQL(t, 1, true), newLoneMySQL(t, 2, true)
	for _, l := range []*lone{source, standby} {
		l.sql("SET GLOBAL read_only=0")
		l.background(l.binlogs.Run)
		l.background(l.backups.Run)
	}
	standby.open()
	copyByBackup(t, source, standby)
}

func (l *lone) pick(mariaDB, mySQL string) string {
	if l.flavor == mysql.MySQL {
		return mySQL
	}
	return mariaDB
}

// The standby has a longer history, backups and passwords of its own. It then archives what it replicates.
func copyByBackup(t *testing.T, source, standby *lone) {
	ctx := t.Context()
	source.sql("CREATE DATABASE app", "CREATE TABLE app.t (n INT PRIMARY KEY)",
		"CREATE USER shop, zero_site, zero_repl@'10.%', zero_import, boss@localhost, boss@'%'", "GRANT REPLICATION SLAVE ON *.* TO zero_site",
		"CREATE EVENT app.runs ON SCHEDULE EVERY 1 DAY STARTS NOW() + INTERVAL 1 DAY DO SET @a=1",
		source.pick("CHANGE MASTER 'other' TO MASTER_HOST='127.0.0.1'", "CHANGE REPLICATION SOURCE TO SOURCE_HOST='127.0.0.1' FOR CHANNEL 'other'"))
	standby.password.Store("second")
	p := standby.params(false)
	p.Strict, p.ReplicationPassword, p.ProbeUser, p.ProbePassword = true, "third", "zero_probe", "fourth"
	statements, err := mysql.InitStatements(p)
	must(t, err)
	standby.sql(statements...)
	standby.sql("SET GLOBAL event_scheduler=OFF", "CREATE DATABASE old", "CREATE TABLE old.t (n INT)",
		"CREATE USER boss@localhost IDENTIFIED BY 'fifth'", "GRANT ALL ON *.* TO boss@localhost WITH GRANT OPTION")
	for range 20 {
		standby.sql("INSERT INTO old.t VALUES (1)")
	}
	for _, l := range []*lone{source, standby} {
		must(t, l.backups.Start("before"))
		l.until("before", api.TaskDone)
	}
	source.sql("INSERT INTO app.t VALUES (1)")
	source.secure()
	must(t, owner.Assign(ctx, source.archive, "main"))
	const own = "SELECT SHA2(GROUP_CONCAT(User, Host, SHA2(authentication_string, 224), Super_priv ORDER BY User, Host), 256) FROM mysql.user " +
		"WHERE User LIKE 'zero%' AND User <> 'zero_site' OR User = 'boss' AND Host = 'localhost'"
	accounts := standby.value(own)
	standby.follows.Store(true)

	start := func(id string, from *lone) {
		body, err := json.Marshal(site.CopyOrder{
			ID: id, HostGroup: "g", By: site.ByBackup, Owner: "main", Backup: api.BackupOrder{Policy: api.BackupPolicy{Storage: from.dir + "/storage"}},
		})
		must(t, err)
		must(t, standby.rewinder.Copy(ctx, body))
	}
	start("own", standby)
	if failure := standby.until("own", api.TaskFailed).Error; !strings.Contains(failure, "does not hold the other site's backups") {
		t.Errorf("a copy from the standby's own repository: %s", failure)
	}
	start("copy", source)
	standby.until("copy", api.RewindRestored)
	order := api.RewindOrder{ID: "copy", HostGroup: "g"}
	must(t, standby.rewinder.Swap(ctx, order))
	standby.until("copy", api.RewindSwapped)
	standby.stop()
	standby.open()
	must(t, standby.rewinder.Commit(ctx, order))
	done := standby.until("copy", api.TaskDone)
	if want := source.position(); done.Position != want || standby.position() != want {
		t.Errorf("the source is at %s, and the copy at %s: %+v", want, standby.position(), done)
	}
	await(t, func() error {
		records, err := standby.archive.Store.List(ctx, "g/copies")
		return expect(err == nil && len(records) == 1, "the records of the copy: %v, %v", records, err)
	})
	standby.has(own, accounts)
	standby.has("SELECT COUNT(*) FROM mysql.user WHERE User IN ('shop', 'zero_site', 'boss') AND Host = '%'", "3")
	standby.has("SELECT COUNT(*) FROM information_schema.routines WHERE routine_schema = 'zero_checks'", "4")
	standby.has("SELECT status LIKE '%SIDE_DISABLED' FROM information_schema.events", "1")
	if standby.flavor == mysql.MySQL {
		standby.has("SELECT COUNT(*) FROM mysql.slave_master_info", "0")
	}
	_, err = os.Stat(done.Location + "/old/t.ibd")
	must(t, err)

	host, port, err := net.SplitHostPort(source.server.Addr())
	must(t, err)
	standby.sql(fmt.Sprintf(standby.pick("CHANGE MASTER 'zero_source' TO MASTER_HOST='%s', MASTER_PORT=%s, MASTER_USER='zero_site', MASTER_USE_GTID=slave_pos",
		"CHANGE REPLICATION SOURCE TO SOURCE_HOST='%s', SOURCE_PORT=%s, SOURCE_USER='zero_site', SOURCE_AUTO_POSITION=1 FOR CHANNEL 'zero_source'"), host, port),
		standby.pick("START ALL SLAVES", "START REPLICA"))
	replicate := func(n int) {
		source.sql(fmt.Sprintf("INSERT INTO app.t VALUES (%d)", n), "FLUSH BINARY LOGS")
		testkit.Eventually(t, "the standby has the row", func() bool { return standby.value("SELECT COUNT(*) FROM app.t") == fmt.Sprint(n) })
	}
	replicate(2)
	must(t, standby.backups.Start("after"))
	standby.until("after", api.TaskDone)
	replicate(3)
	standby.secure()
	await(t, func() error {
		s, err := restore.Verify(ctx, standby.archive)
		return expect(err == nil && len(s.Problems) == 0 && s.Backups[1].ToGTID == source.position(), "verify: %+v, %v", s, err)
	})
	report, err := restore.Request{Archive: standby.archive}.Drill(ctx, standby.dir)
	must(t, err)
	if report.Position != source.position() || !strings.Contains(fmt.Sprintf("%+v", report.Tables), "Name:t Rows:3}") {
		t.Errorf("the standby's restore test: %+v", report)
	}

	source.needs.Store(&[]api.BinlogNeed{{Address: site.StandbyNeed, Unknown: "it is away"}})
	source.sql("INSERT INTO app.t VALUES (4)")
	job, err := source.binlogs.Flush(ctx, true)
	if err != nil || !strings.Contains(job.Kept, site.StandbyNeed) {
		t.Errorf("a purge without the standby: %+v, %v", job, err)
	}
	if room := source.binlogs.MakeRoom(ctx, backup.Shortage{Bytes: 1}); room.Files != 1 {
		t.Errorf("a purge for room without the standby: %+v, %+v", room, room.Hold)
	}
}
