package backups

import (
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/zerokeeper/zero/agent/backup/restore"
	"github.com/zerokeeper/zero/agent/backup/search"
	"github.com/zerokeeper/zero/jepsen/release"
	"github.com/zerokeeper/zero/jepsen/testkit"
	"github.com/zerokeeper/zero/transport/gtid"
)

// TestMySQLBackups runs all steps on one fleet, because a MySQL server is slow to start. Each step but the last leaves the group healthy.
func TestMySQLBackups(t *testing.T) {
	s := newMySQLScene(t, 3, "--backup-continuous", "--binlog-retention=0")
	s.startProxy()
	s.step("the health service", mysqlHealth)
	s.step("flushes, backups and purges of binary logs", mysqlBinlogs)
	s.step("a switch", mysqlSwitch)
	s.step("a restore to the moment before an accident", mysqlRestores)
	s.step("the last release lists the archive", mysqlRelease)
	s.step("an old primary's errant write reaches no restore", mysqlErrant)
}

func mysqlHealth(s *scene) {
	const create = "CREATE TABLE app.fragile (id INT PRIMARY KEY)"
	s.sql(0, create)
	s.probe(0, "SERVING")
	s.await(func() error { return s.dbs[2].Exec(s.Context(), "SELECT * FROM app.fragile") })
	s.must(s.dbs[2].Force(s.Context(), "SET sql_log_bin=0", "DROP TABLE app.fragile"))
	s.sql(0, "INSERT INTO app.fragile VALUES (1)")
	s.probe(2, "NOT_SERVING")
	s.await(func() error {
		status, err := s.dbs[2].ReplicaStatus(s.Context())
		return expect(status["Slave_SQL_Running"] == "No", "the applier runs: %v", err)
	})
	s.must(s.dbs[2].Force(s.Context(), "SET sql_log_bin=0", create))
	s.await(func() error { return s.dbs[2].Exec(s.Context(), "START REPLICA SQL_THREAD") })
	s.probe(2, "SERVING")
	s.healthy()
}

// unusualWrites commits a tagged, a compressed and an XA transaction. MySQL 8.0 has no tags.
func (s *scene) unusualWrites(db int) {
	s.Helper()
	s.note(db)
	if !strings.HasPrefix(s.value(db, "SELECT @@version"), "8.0.") {
		s.sql(db, "SET gtid_next='AUTOMATIC:blue'", "INSERT INTO app.notes (body) VALUES ('tagged')", "SET gtid_next=AUTOMATIC")
	}
	s.sql(db, "SET binlog_transaction_compression=ON", "UPDATE app.notes SET body = REPEAT(UUID(), 9000) LIMIT 1", "SET binlog_transaction_compression=OFF")
	s.sql(db, "XA START 'x'", "INSERT INTO app.notes (body) VALUES ('xa')", "XA END 'x'", "XA PREPARE 'x'", "XA COMMIT 'x'")
}

func mysqlBinlogs(s *scene) {
	s.unusualWrites(0)
	for db := range 2 {
		s.caughtUp(db, 0)
		executed := s.executed(db)
		job := s.binlogBackup(db, fmt.Sprint("from-", db))
		s.must(expect(job.Files > 0 && executed.Covers(set(job.LastGtid)), "the job: %v", job))
		s.purgeAll(db)
		s.must(expect(s.executed(db).Equal(executed), "a flush or a purge took a GTID: %s", s.executed(db).Minus(executed)))
	}
	s.note(0)
	s.archived(0)
	s.mysqlArchiveIsExact(0)
	s.must(expect(s.binlogMetric(0, `failures_total{phase="gap"}`) == 0, "the agent's own purge is a gap"))
}

func mysqlSwitch(s *scene) {
	s.fullBackup()
	s.switchTo(1)
	s.unusualWrites(1)
	s.awaitEnd(1)
	var found search.Result
	s.fromStorage(&found, "find", "--table", "app.notes", "--kind", "update")
	s.must(expect(found.Matches == 2 && len(found.Problems) == 0, "the compressed updates: %+v", found))
	s.healthy()
}

func mysqlRelease(s *scene) {
	zeroctl := filepath.Join(release.Dir(s.bin, release.Newest()), "zeroctl")
	if _, err := os.Stat(zeroctl); err != nil {
		testkit.Missing(s, "the last release (make released)", err)
	}
	result, err := s.fleet.Run(s.Context(), zeroctl, s.backupArgs("list")...)
	s.must(expect(err == nil && result.Code == 0, "the last release cannot list today's archive: %+v, %v", result, err))
}

// primary returns the writable server.
func (s *scene) primary() (db int) {
	s.Helper()
	s.await(func() error {
		for db = range s.dbs {
			if readOnly, _ := s.dbs[db].Value(s.Context(), "SELECT @@read_only"); readOnly == "0" {
				return nil
			}
		}
		return expect(false, "no server is writable")
	})
	return db
}

// Crash recovery commits a write that no replica has, and the old primary's agent archives it.
func mysqlErrant(s *scene) {
	old := s.primary()
	s.publish("auto_clone: false")
	s.sql(old, "CREATE TABLE app.phantom (id INT PRIMARY KEY)")
	replicas := slices.DeleteFunc([]int{0, 1, 2}, func(db int) bool { return db == old })
	for _, db := range replicas {
		s.caughtUp(db, old)
		s.must(s.agents[db].Pause(s.Context()))
		s.sql(db, "STOP REPLICA IO_THREAD")
	}
	outcome := s.waitingCommit(old, "INSERT INTO app.phantom VALUES (1)")
	s.must(s.dbs[old].Kill())
	s.must(expect(<-outcome != nil, "the write was acknowledged"))
	for _, db := range replicas {
		s.must(s.agents[db].Resume())
	}
	s.await(func() error {
		s.zeroctl("switch", "start", "--group", group, "--failover", "--policy", "available", "--to", fmt.Sprint(replicas[0]), "--reason", "test")
		return expect(slices.ContainsFunc(replicas, func(db int) bool { return s.value(db, "SELECT @@read_only") == "0" }), "no failover")
	})
	next := s.primary()
	s.must(s.dbs[old].Start(s.Context()))
	errant := s.executed(old).Minus(s.executed(next))
	s.must(expect(errant.Count() == 1, "the errant transactions are %q", errant))
	s.archived(old)
	s.note(next)
	s.awaitEnd(next)
	survey := s.survey("verify")
	s.must(expect(len(survey.Branches) == 1 && set(survey.Branches[0]).Covers(errant), "the lost branches are %q", survey.Branches))
	var report restore.Report
	s.fromStorage(&report, "drill", "--scratch", s.TempDir())
	s.must(expect(report.Position == s.executed(next).String(), "the restore ends at %s", report.Position))
	var surviving, lost search.Result
	s.fromStorage(&surviving, "find", "--table", "app.phantom", "--kind", "insert")
	s.fromStorage(&lost, "find", "--table", "app.phantom", "--kind", "insert", "--branch", survey.Branches[0])
	s.must(expect(surviving.Matches == 0 && lost.Matches == 1 && lost.Transactions[0].GTID == errant.String(), "%+v, and lost %+v", surviving, lost))
}

// waitingCommit returns once the server has logged an INSERT's commit, and waits for a replica.
func (s *scene) waitingCommit(db int, statement string) <-chan error {
	s.Helper()
	outcome := make(chan error, 1)
	go func() { outcome <- s.dbs[db].Exec(s.Context(), statement) }()
	s.await(func() error {
		const query = "SELECT COUNT(*) FROM performance_schema.threads WHERE processlist_state LIKE 'Waiting for semi-sync ACK%' AND processlist_info LIKE 'INSERT%'"
		return expect(s.value(db, query) == "1", "no commit waits")
	})
	return outcome
}

func set(text string) gtid.Set {
	parsed, _ := gtid.Parse(text) // an unknown set fails every comparison
	return parsed
}

func (s *scene) executed(db int) gtid.Set {
	s.Helper()
	return set(s.value(db, "SELECT @@global.gtid_executed"))
}

func (s *scene) caughtUp(db, primary int) {
	s.Helper()
	want := s.executed(primary)
	s.await(func() error { return expect(s.executed(db).Covers(want), "server %d lacks a part of %s", db, want) })
}

// awaitEnd waits until the mark names a primary, and a restore to the archive's end gives exactly its transactions.
func (s *scene) awaitEnd(primary int) {
	s.Helper()
	s.archived(primary)
	s.awaitList(func(survey restore.Survey) error {
		want := s.executed(primary).String()
		ends := survey.Backups[len(survey.Backups)-1].ToGTID
		return expect(survey.Primary.Server == s.dbs[primary].Addr() && ends == want, "the archive of %s ends at %s, want %s", survey.Primary.Server, ends, want)
	})
}

var gtidNext = regexp.MustCompile(`(?m)^SET @@SESSION.GTID_NEXT= '([0-9a-f]{8}-[^']+)'`)

// mysqlArchiveIsExact checks with mysqlbinlog that the server's segments hold each of its logged transactions once.
func (s *scene) mysqlArchiveIsExact(db int) {
	s.Helper()
	var all gtid.Set
	for i, segment := range s.segmentsOf(db) {
		r, err := s.archive.Open(s.Context(), segment)
		s.must(err)
		data, err := io.ReadAll(r)
		r.Close()
		s.must(err)
		text, err := s.fleet.RunInput(s.Context(), string(data), testkit.MySQLProgram("mysqlbinlog"), "--no-defaults", "--verify-binlog-checksum", "-")
		s.must(expect(err == nil && text.Code == 0, "mysqlbinlog: %s, %v", text.Stderr, err))
		if i == 0 {
			all = set(segment.Before)
		}
		s.must(expect(all.Equal(set(segment.Before)), "%+v follows %s", segment, all))
		found := gtidNext.FindAllStringSubmatch(text.Stdout, -1)
		for _, next := range found {
			s.must(expect(!all.Covers(set(next[1])), "%s is archived twice", next[1]))
			all = all.Union(set(next[1]))
		}
		s.must(expect(len(found) == segment.Transactions && all.Equal(set(segment.After)), "wrong manifest %+v", segment))
	}
	s.must(expect(all.Equal(s.executed(db)), "the archive ends at %q, the server at %q", all, s.executed(db)))
}
