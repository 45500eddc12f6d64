package backups

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/zerokeeper/zero/jepsen/fleet"
)

// A FLUSH on a replica makes its agent reset the binary log, while the storage is out of reach.
func TestResetKeepsUnarchivedLogs(t *testing.T) {
	fleet.Variant(t, "TestPurgeGuards")
	s := newScene(t, 2)
	held := func() int {
		paths, err := filepath.Glob(filepath.Join(s.dbs[1].DataDir(), "zero-held-*"))
		s.must(err)
		return len(paths)
	}
	reset := func() {
		for _, flush := range []string{"FLUSH LOCAL BINARY LOGS", "FLUSH HOSTS"} {
			s.note(0)
			s.must(s.dbs[1].WaitCaughtUp(s.Context(), s.dbs[0]))
			s.sql(1, flush)
		}
		const state = "SELECT @@gtid_binlog_state"
		s.await(func() error { return expect(s.value(1, state) == s.value(0, state), "the FLUSH is not taken back") })
		s.healthy()
		s.must(expect(held() >= 2, "%d files are held", held()))
	}
	s.relay.set(http.MethodPut, ".zst", loseAnswer)
	reset()
	s.must(s.agents[1].Kill())
	s.relay.heal()
	s.must(s.agents[1].Start(s.Context()))
	s.await(func() error { return expect(held() == 0, "files are still held") })
	s.archiveIsExact(1)

	s.must(s.agents[1].Restart(s.Context(), noStorage...))
	reset()
	s.await(func() error { // the agent refuses until the keepers' next answer says that the errant transaction is gone
		_, err := s.tryBinlogBackup(1, s.request("requested"))
		if err != nil && !strings.Contains(err.Error(), "has errant transactions") {
			s.Fatal(err)
		}
		return err
	})
	s.must(expect(held() == 0, "a requested backup leaves held files"))
	s.archiveIsExact(1)
}

func TestIncompleteLogs(t *testing.T) {
	fleet.Variant(t, "TestRestore")
	s := newScene(t, 1, "--backup-continuous")
	s.sql(0, "SET GLOBAL gtid_slave_pos=CONCAT(@@gtid_binlog_pos, ',5-9-3')")
	stop := s.tally(0)
	s.step("a full backup needs every domain in the binary log", func(s *scene) {
		result := s.accepted("backup", "create", group)
		s.must(expect(result.Code != 0 && strings.Contains(result.Stdout+result.Stderr, "lacks the domain of 5-9-3"), "%+v", result))
		s.sql(0, "SET STATEMENT gtid_domain_id=5 FOR CREATE TABLE app.plain (v TEXT) ENGINE=MyISAM")
		s.fullBackup()
	})
	stop()
	s.step("an incident ends a file", func(s *scene) {
		s.sql(0, "SET GLOBAL binlog_stmt_cache_size=4096, GLOBAL max_binlog_stmt_cache_size=4096")
		s.dbs[0].DB().SetMaxIdleConns(0) // only a new session has the limit
		err := s.dbs[0].Exec(s.Context(), "INSERT INTO app.plain VALUES (REPEAT('x', 60000))")
		s.must(expect(err != nil && s.value(0, "SELECT COUNT(*) FROM app.plain") == "1", "no unlogged row: %v", err))
		s.binlogBackup(0, "incident")
		s.must(expect(s.binlogMetric(0, `failures_total{phase="gap"}`) > 0, "no gap is counted"))
		s.note(0)
		s.archived(0)
		s.restoreFails(s.TempDir(), "lost events")
	})
	s.step("a held file counts for backups and for the lag", func(s *scene) {
		s.relay.set(http.MethodPut, "-old.000001-", answer(http.StatusForbidden))
		data, err := os.ReadFile("../../../agent/backup/binlog/testdata/kinds.bin")
		s.must(err)
		s.must(os.WriteFile(fmt.Sprintf("%s/zero-held-1-%d-old.000001", s.dbs[0].DataDir(), len(data)), data, 0o644))
		_, err = s.tryBinlogBackup(0, s.request("held"))
		s.must(expect(err != nil, "a backup succeeds without the held file"))
		s.await(func() error { return expect(s.binlogMetric(0, "lag_seconds") > 3, "the lag ignores the held file") })
		s.relay.heal()
		s.binlogBackup(0, "held")
		s.await(func() error { return expect(s.binlogMetric(0, "lag_seconds") < 3, "the lag stays") })
	})
}
