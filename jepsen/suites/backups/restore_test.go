package backups

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/zerokeeper/zero/agent/backup"
	"github.com/zerokeeper/zero/agent/backup/restore"
)

// variedWrites are hard to replay.
var variedWrites = []string{
	"CREATE TABLE app.`grüße` (id SERIAL, body LONGBLOB, at TIMESTAMP(6) DEFAULT NOW(6), f DOUBLE DEFAULT RAND())",
	"CREATE TRIGGER app.counts AFTER INSERT ON app.`grüße` FOR EACH ROW INSERT INTO app.tally VALUES (UUID())",
	"INSERT INTO app.`grüße` (body) VALUES (x'000d0aff5c'), (NULL), (REPEAT('x', 9 << 20))",
	"UPDATE app.`grüße` SET f = RAND()", // this event exceeds max_allowed_packet
	"CREATE TABLE app.plain ENGINE=MyISAM SELECT * FROM app.tally",
	"ALTER TABLE app.plain ADD n INT DEFAULT 7",
	"XA START 'x'", "DELETE FROM app.`grüße` WHERE id = 3", "XA END 'x'", "XA PREPARE 'x'", "XA COMMIT 'x'",
	"CREATE USER reader", "CREATE ROLE reading", "GRANT reading TO reader", "FLUSH PRIVILEGES",
	"CREATE EVENT app.wipe ON SCHEDULE EVERY 1 SECOND DO DELETE FROM app.tally",
}

// loseBranch fails over to dbs[1]. The old primary then archives transactions that its replica never got.
func (s *scene) loseBranch() moment {
	s.publish("auto_clone: false", "verify_every: 0s") // a crashed server that awaits its comparison archives nothing
	s.must(s.agents[0].Kill())
	s.must(s.dbs[0].Kill())
	s.must(s.dbs[0].Start(s.Context(), "--skip-networking", "--rpl-semi-sync-master-enabled=0", "--rpl-semi-sync-slave-enabled=0"))
	s.sql(0, slices.Repeat([]string{"INSERT INTO app.tally VALUES (UUID())"}, 10)...)
	lost := s.momentOf(s.dbs[0])
	s.nextSecond()
	s.awaitZeroctl("switch", "start", "--group", group, "--failover", "--policy", "available", "--to", "1", "--reason", "test")
	s.must(s.agents[0].Start(s.Context()))
	s.archived(0)
	s.awaitList(func(survey restore.Survey) error {
		return expect(survey.Primary.Server == s.dbs[1].Addr(), "no mark of the new primary")
	})
	return lost
}

func TestRestore(t *testing.T) {
	s := newScene(t, 3, "--backup-continuous", "--manage-events=false") // the event of variedWrites must never run
	stop := s.tally(0)
	s.fullBackup()
	stop()
	s.sql(0, variedWrites...)
	early := s.momentOf(s.dbs[0])
	tx, err := s.dbs[0].DB().BeginTx(s.Context(), nil)
	s.must(err)
	defer tx.Rollback()
	_, err = tx.Exec("DELETE FROM app.tally LIMIT 5")
	s.must(err)
	accident := s.nextSecond() // the commit's time counts
	s.must(tx.Commit())
	for db := range s.dbs {
		s.archived(db)
	}
	lost := s.loseBranch()
	s.sql(1, "INSERT INTO app.tally VALUES (UUID())", "DROP TABLE app.plain")
	last := s.momentOf(s.dbs[1])
	s.archived(1)
	s.archived(2)
	s.must(s.keeper.Kill())
	for _, agent := range s.agents {
		s.must(agent.Kill())
	}

	s.step("find", func(s *scene) { s.findsAccidents(last, lost) })
	s.step("to the end, past a longer lost branch", func(s *scene) {
		db, report := s.restores(last)
		s.must(expect(len(report.Warnings) == 1 && strings.Contains(report.Warnings[0], lost.gtid), "warnings: %q", report.Warnings))
		s.must(db.Exec(s.Context(), "DELETE FROM app.tally"))
		var seq int
		_, err := fmt.Sscanf(last.gtid, "0-2-%d", &seq)
		next := s.momentOf(db).gtid
		s.must(expect(err == nil && next == fmt.Sprintf("0-%d-%d", db.ServerID(), seq+1), "%s follows %s", next, last.gtid))
	})
	s.step("to a time", func(s *scene) { s.restores(early, "--to-time", accident, "--server-option", "event-scheduler=ON") })
	s.step("to a GTID of the lost branch", func(s *scene) {
		onlyLong(s.T)
		s.restores(lost, "--to-gtid", lost.gtid)
	})
	s.step("a drill, with the old primary's logs damaged", func(s *scene) {
		for _, segment := range slices.CompactFunc(s.segmentsOf(0), sameLog) {
			s.spoil("binlog/" + segment.Log + "/*.zst")
		}
		var report restore.Report
		scratch := s.TempDir()
		s.fromStorage(&report, "drill", "--scratch", scratch, "--to-gtid", last.gtid)
		s.must(expect(report.Position == last.gtid && len(report.Tables) == 2 && report.Tables[0].Rows == 2 && len(report.Warnings) > 0, "%+v", report))
		if *long {
			s.fromStorage(&report, "drill", "--scratch", scratch, "--to-time", accident)
			s.Logf("a replica's log ends at %s, the primary's at %s", report.Position, early.gtid)
			s.must(expect(strings.Contains(fmt.Sprint(report.Warnings), "a replica's log"), "%+v", report))
		}
		s.must(os.Remove(scratch))
		s.must(expect(s.zeroctl(s.backupArgs("verify")...).Code == 5, "verify finds no damage"))
	})
	s.step("unreachable targets", func(s *scene) {
		survey := s.survey("verify")
		s.must(expect(len(survey.Backups) == 1 && survey.Backups[0].ToGTID == last.gtid && slices.Equal(survey.Branches, []string{lost.gtid}), "%+v", survey))
		s.Log(s.zeroctl(s.backupArgs("list", "-o", "table")...).Stdout)
		s.restoreFails(s.TempDir(), last.gtid, "--to-time", "2100-01-01T00:00:00Z")
		s.restoreFails(s.TempDir(), last.gtid, "--to-gtid", "0-2-999999")
		s.restoreFails(s.TempDir(), "no full backup", "--to-time", "2001-01-01T00:00:00Z")
		s.spoil("parts/*/*")
		s.restoreFails(s.TempDir(), "damaged")
		s.spoil("binlog/*/*.zst")
		s.restoreFails(s.TempDir(), "does not reach")
	})
}

func sameLog(a, b backup.Segment) bool { return a.Log == b.Log }
