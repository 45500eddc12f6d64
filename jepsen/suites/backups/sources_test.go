package backups

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/zerokeeper/zero/jepsen/fleet"
)

// refused runs zeroctl until it fails with the text, which may need the next heartbeat.
func (s *scene) refused(text string, args ...string) {
	s.Helper()
	s.await(func() error {
		result := s.zeroctl(args...)
		return expect(result.Code != 0 && strings.Contains(result.Stdout+result.Stderr, text), "zeroctl %v: want %q: %+v", args, text, result)
	})
}

func TestReplicaAsSource(t *testing.T) {
	fleet.Variant(t, "TestContinuous")
	s := newScene(t, 2, "--backup-continuous")
	replica := s.dbs[1].Addr()

	s.step("a backup with prepared transactions", func(s *scene) {
		release, err := s.dbs[1].HoldPrepared(s.Context(), s.dbs[0])
		s.must(err)
		copied := s.momentOf(s.dbs[1])
		s.fullBackup("--from", replica)
		s.must(release())
		s.must(s.dbs[1].WaitCaughtUp(s.Context(), s.dbs[0])) // the next step counts the replica's segments
		s.archived(0)
		s.archived(1)
		s.restores(s.momentOf(s.dbs[0]))

		db, report := s.restores(copied, "--to-gtid", copied.gtid)
		prepared, err := db.Rows(s.Context(), "XA RECOVER")
		s.must(expect(err == nil && len(prepared) == 1 && prepared[0]["data"] == "early", "prepared: %v, %v", prepared, err))
		s.must(expect(strings.Contains(fmt.Sprint(report.Warnings), "XA RECOVER"), "warnings: %q", report.Warnings))
		s.must(db.Exec(s.Context(), "XA COMMIT 'early'"))
		rows, err := db.Value(s.Context(), "SELECT GROUP_CONCAT(v ORDER BY id) FROM app.held")
		s.must(expect(rows == "old,early", "rows: %s, %v", rows, err))
	})

	s.step("a filtered replica", func(s *scene) {
		const why = "is a filtered replica (replicate_wild_ignore_table=billing.%)"
		before := s.segmentsOf(1)
		s.await(func() error {
			return s.dbs[1].Exec(s.Context(), "STOP SLAVE SQL_THREAD", "SET GLOBAL replicate_wild_ignore_table='billing.%'", "START SLAVE SQL_THREAD")
		})
		s.sql(0, "INSERT INTO app.held VALUES (5, 'filtered')")
		s.refused(why, "backup", "create", group, "--from", replica)
		s.await(func() error {
			log := s.agents[1].LogTail(50)
			return expect(regexp.MustCompile("continuous binlog backup failed.*"+regexp.QuoteMeta(why)).MatchString(log), "%s", log)
		})
		s.must(expect(len(s.segmentsOf(1)) == len(before), "the replica has archived its log"))
	})

	s.step("a replica whose filter is gone", func(s *scene) {
		const why = "removed, but the server was not rebuilt"
		before := s.segmentsOf(1)
		s.await(func() error {
			return s.dbs[1].Exec(s.Context(), "STOP SLAVE SQL_THREAD", "SET GLOBAL replicate_wild_ignore_table=''", "START SLAVE SQL_THREAD")
		})
		s.await(func() error {
			log := s.agents[1].LogTail(50)
			return expect(regexp.MustCompile("continuous binlog backup failed.*"+why).MatchString(log), "%s", log)
		})
		s.must(expect(len(s.segmentsOf(1)) == len(before), "the replica has archived its log"))
	})
}
