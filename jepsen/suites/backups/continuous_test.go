package backups

import (
	"context"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/zerokeeper/zero/agent/backup"
	"github.com/zerokeeper/zero/agent/backup/store"
	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/jepsen/fleet"
)

func TestContinuous(t *testing.T) {
	s := newScene(t, 2, "--backup-continuous", "--binlog-retention=0")
	step := func(name string, primary int, disturb func(*scene)) {
		s.step(name, func(s *scene) {
			disturb(s)
			s.note(primary)
			s.archived(primary)
			s.archiveIsExact(primary)
		})
	}
	step("the current file", 0, func(*scene) {})
	step("an outage with lost answers and a rotation", 0, func(s *scene) {
		s.relay.set(http.MethodPut, ".zst", loseAnswer)
		s.note(0)
		s.await(func() error { return expect(s.binlogStatus(0).Error != "", "no error in the status") })
		s.await(func() error { return expect(s.binlogMetric(0, "lag_seconds") > 1, "no lag") })
		s.note(0)
		s.sql(0, "FLUSH LOCAL BINARY LOGS")
		s.relay.heal()
	})
	step("a backup and a purge", 0, func(s *scene) {
		s.note(0)
		s.binlogBackup(0, "beside")
		s.purgeAll(0)
		s.await(func() error { return expect(s.binlogStatus(0).Error == "", "%v", s.binlogStatus(0)) })
	})
	step("the agent is killed", 0, func(s *scene) {
		s.must(expect(s.binlogMetric(0, `failures_total{phase="gap"}`) == 0, "the agent's own purge is a gap"))
		s.must(s.agents[0].Kill())
		s.must(s.agents[0].Start(s.Context()))
	})
	step("a switch", 1, func(s *scene) {
		s.startProxy()
		s.switchTo(1)
	})
	s.step("a manual purge during an outage is a gap", func(s *scene) {
		gaps := func() float64 { return s.binlogMetric(1, `failures_total{phase="gap"}`) }
		s.must(expect(gaps() == 0, "a gap too early"))
		reached, release := s.relay.hold(http.MethodPut, "Z-2-binlog")
		file := s.note(1)
		s.await(reached)
		s.note(1)
		s.sql(1, "FLUSH LOCAL BINARY LOGS")
		s.await(func() error {
			s.sql(1, "PURGE BINARY LOGS TO '"+s.currentLog(1)+"'")
			return expect(s.oldestLog(1) > file, "%s is in use", file)
		})
		release()
		s.await(func() error { return expect(gaps() == 1, "%v gaps", gaps()) })
	})
}

// archiveAlone runs continuous mode in this process, so that no agent interferes with the server.
func (s *scene) archiveAlone() *backup.Binlogs {
	server, err := mysql.New(mysql.Config{Address: s.dbs[0].Addr(), Socket: s.dbs[0].Socket(), User: s.agentAccount.User,
		Password: func() (string, error) { return s.agentAccount.Password, nil }})
	s.must(err)
	s.archive.Store = s.open(store.Config{Location: s.TempDir()})
	binlogs, err := backup.New(backup.Config{Server: server, Storage: s.archive.Store, Continuous: true, Dir: s.TempDir(),
		Group: func() (string, error) { return group, nil }, Switching: func() bool { return false }})
	s.must(err)
	done := make(chan struct{})
	go func() {
		defer close(done)
		binlogs.Run(s.Context())
	}()
	s.Cleanup(func() {
		<-done
		server.Close()
	})
	return binlogs
}

func TestUnusualLogs(t *testing.T) {
	fleet.Variant(t, "TestContinuous")
	s := newStorage(t, 1)
	s.startServers(1)
	binlogs := s.archiveAlone()
	step := func(name string, disturb func(*scene)) {
		s.step(name, func(s *scene) {
			disturb(s)
			s.note(0)
			s.archived(0)
			s.archiveIsExact(0)
			s.await(func() error { return expect(binlogs.Status().Error == "", "%+v", binlogs.Status()) })
		})
	}
	step("every kind of transaction", func(s *scene) {
		kinds, err := os.ReadFile("../../../agent/backup/binlog/testdata/kinds.sql")
		s.must(err)
		s.sql(0, "USE app", string(kinds), "INSERT INTO i (v) VALUES (REPEAT('x', 200000))", "SET GLOBAL binlog_checksum=NONE")
	})
	step("RESET MASTER reuses the names", func(s *scene) {
		s.sql(0, "SET @state=@@gtid_binlog_state", "RESET MASTER", "SET GLOBAL gtid_binlog_state=@state")
	})
	step("a crash tears the last event", func(s *scene) {
		file, err := os.OpenFile(filepath.Join(s.dbs[0].DataDir(), s.currentLog(0)), os.O_APPEND|os.O_WRONLY, 0)
		s.must(err)
		defer file.Close()
		s.must(s.dbs[0].Kill())
		_, err = file.WriteString("torn")
		s.must(err)
		s.must(s.dbs[0].Start(s.Context()))
	})
	step("an unacknowledged transaction", func(s *scene) { s.loseUnacknowledged("1000000") })
	step("an unacknowledged transaction that closes its file", func(s *scene) { s.loseUnacknowledged("4096") })
}

// loseUnacknowledged lets a commit wait for two rounds, and then lets crash recovery truncate that commit.
func (s *scene) loseUnacknowledged(fileSize string) {
	before := s.value(0, "SELECT @@gtid_binlog_pos")
	s.sql(0, "FLUSH LOCAL ENGINE LOGS", "SET GLOBAL rpl_semi_sync_master_enabled=1, GLOBAL max_binlog_size="+fileSize)
	outcome := make(chan error, 1)
	go func() {
		outcome <- s.dbs[0].Exec(context.Background(), "INSERT INTO app.notes (body) VALUES ('"+strings.Repeat("x", 5000)+"')")
	}()
	s.await(func() error {
		return expect(s.column(0, "SHOW STATUS LIKE 'Rpl_semi_sync_master_wait_sessions'", "Value") == "1", "no commit waits")
	})
	rounds := func() (n int) { // each round shows the status once
		s.must(s.dbs[0].DB().QueryRow("SELECT variable_value FROM information_schema.global_status WHERE variable_name='Com_show_status'").Scan(&n))
		return n
	}
	first := rounds()
	s.await(func() error { return expect(rounds() >= first+2, "no rounds") })
	s.must(s.dbs[0].Kill())
	s.must(expect(<-outcome != nil, "the commit succeeded"))
	s.must(s.dbs[0].Start(s.Context(), "--init-rpl-role=SLAVE"))
	s.must(expect(s.value(0, "SELECT @@gtid_binlog_pos") == before, "recovery did not truncate the commit"))
	s.archiveIsExact(0)
}
