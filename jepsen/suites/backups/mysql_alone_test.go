package backups

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/zerokeeper/zero/agent/backup"
	"github.com/zerokeeper/zero/jepsen/fleet"
	"github.com/zerokeeper/zero/jepsen/testkit"
	"github.com/zerokeeper/zero/transport/gtid"
)

// TestMySQLUnusualLogs archives a server that no agent interferes with.
func TestMySQLUnusualLogs(t *testing.T) {
	fleet.Variant(t, "TestUnusualLogs")
	testkit.NeedMySQL(t)
	s := newStorageOf(t, testkit.FlavorMySQL, 1)
	s.startServers(1)
	const copied = "aaaaaaaa-0000-4000-8000-000000000001:1-9"
	s.sql(0, "SET GLOBAL gtid_purged='+"+copied+"'") // as after a clone, no file's start names these
	binlogs := s.archiveAlone()
	archived := func() gtid.Set { return set(binlogs.Status().Archived) }
	exact := func(s *scene) {
		s.note(0)
		s.await(func() error { return expect(archived().Equal(s.executed(0)), "%+v", binlogs.Status()) })
		s.mysqlArchiveIsExact(0)
	}
	s.step("a copy's transactions precede the log", exact)
	s.step("H9 a flush waits behind a commit that the archive leaves out", func(s *scene) {
		before := s.executed(0)
		s.sql(0, "SET GLOBAL rpl_semi_sync_source_enabled=1")
		outcome := s.waitingCommit(0, "INSERT INTO app.notes (body) VALUES ('waits')")
		logged := time.Now()
		s.await(func() error {
			asOf, failure := binlogs.Archived()
			return expect(asOf.After(logged), "no round has ended: %s", failure)
		})
		s.must(expect(archived().Equal(before), "the archive has %s, which no replica has", archived().Minus(before)))
		for range 2 {
			_, err := binlogs.Flush(s.Context(), true)
			s.must(expect(err != nil, "the flush did not wait"))
			s.Log(err)
		}
		const flushes = "SELECT COUNT(*) FROM performance_schema.threads WHERE processlist_info LIKE 'FLUSH%' OR processlist_info LIKE 'SHOW %STATUS'"
		s.must(expect(s.value(0, flushes) == "1", "%s statements hang", s.value(0, flushes)))
		s.sql(0, "SET GLOBAL rpl_semi_sync_source_enabled=0")
		s.must(<-outcome)
		exact(s)
	})
	s.step("a log without checksums", func(s *scene) {
		s.sql(0, "SET GLOBAL binlog_checksum=NONE")
		s.unusualWrites(0)
		s.sql(0, "SET GLOBAL binlog_checksum=CRC32")
		exact(s)
	})
	s.step("a manifest names lost events", func(s *scene) {
		s.sql(0, "CREATE TABLE app.plain (body LONGBLOB) ENGINE=MyISAM", "SET GLOBAL binlog_stmt_cache_size=4096, GLOBAL max_binlog_stmt_cache_size=4096")
		s.must(expect(s.dbs[0].Exec(s.Context(), "INSERT INTO app.plain VALUES (REPEAT('x', 100000))") != nil, "the row was logged"))
		exact(s)
		s.must(expect(slices.ContainsFunc(s.segmentsOf(0), func(segment backup.Segment) bool {
			runs, _ := segment.Runs()
			return slices.ContainsFunc(runs, func(r backup.Run) bool { return r.Incident })
		}), "no incident in %+v", s.segmentsOf(0)))
	})
	s.step("a file without GTIDs is refused with the cause", func(s *scene) {
		s.sql(0, "SET GLOBAL gtid_mode=ON_PERMISSIVE", "SET gtid_next=ANONYMOUS", "INSERT INTO app.notes (body) VALUES ('nameless')",
			"SET gtid_next=AUTOMATIC", "SET GLOBAL gtid_mode=ON")
		_, err := binlogs.Backup(s.Context(), "nameless", nil)
		s.must(expect(err != nil && !errors.Is(err, backup.ErrNotNow) && strings.Contains(err.Error(), "has no GTID"), "got %v", err))
		exact(s)
	})
}
