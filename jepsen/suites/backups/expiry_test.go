package backups

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/zerokeeper/zero/agent/backup"
	"github.com/zerokeeper/zero/agent/backup/store"
	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/jepsen/fleet"
	"github.com/zerokeeper/zero/jepsen/testkit"
	"github.com/zerokeeper/zero/transport/api"
)

// age closes the current binary log, and dates it and the earlier ones 60 days back.
func (s *scene) age(db int) {
	s.sql(db, "FLUSH LOCAL BINARY LOGS")
	files, err := filepath.Glob(s.value(db, "SELECT @@log_bin_basename") + ".??????")
	s.must(err)
	for _, file := range files[:len(files)-1] {
		s.must(os.Chtimes(file, time.Time{}, time.Now().AddDate(0, 0, -60)))
	}
}

// rotateUntil closes a binary log before each look, because a rotation starts the expiry.
func (s *scene) rotateUntil(db int, cond func() error) {
	s.Helper()
	s.await(func() error {
		s.sql(db, "FLUSH LOCAL BINARY LOGS")
		return cond()
	})
}

// Before MariaDB 11.4 the server passes this test without its agent.
func TestReplicaExpiresItsLogs(t *testing.T) {
	fleet.Variant(t, "TestExpiryGuards")
	testkit.NeedMaria(t)
	s := newHosts(t, "", 2).startGroup(2, noStorage)
	s.note(0)
	s.must(s.dbs[1].WaitCaughtUp(s.Context(), s.dbs[0]))
	s.age(1)
	young := s.currentLog(1)
	s.sql(1, "SET GLOBAL binlog_expire_logs_seconds=864000")
	s.rotateUntil(1, func() error { return expect(s.oldestLog(1) == young, "the oldest file is %s", s.oldestLog(1)) })
}

// The server here has no expiry, and shows the agent the variables of MariaDB 11.4.
func TestExpiryGuards(t *testing.T) {
	fleet.Variant(t, "TestPurgeGuards")
	testkit.NeedMaria(t)
	s := newHosts(t, "", 1)
	s.startServers(1)
	later := testkit.WithVariables(map[string]string{"slave_connections_needed_for_purge": "1", "binlog_expire_logs_seconds": "864000"})
	server, err := mysql.New(mysql.Config{Address: later.Before(t, s.dbs[0].Socket()), User: s.agentAccount.User,
		Password: func() (string, error) { return s.agentAccount.Password, nil }})
	s.must(err)
	t.Cleanup(func() { s.must(server.Close()) })
	var peer atomic.Value // its position
	position := func() string { return s.value(0, "SELECT @@gtid_binlog_pos") }
	cfg := backup.Config{Server: server, Expires: func() bool { return true }, Dir: t.TempDir(), Retention: 365 * 24 * time.Hour,
		Group: func() (string, error) { return group, nil }, Switching: func() bool { return false },
		Needs: func(context.Context) ([]api.BinlogNeed, error) {
			return []api.BinlogNeed{{Address: "peer", Position: peer.Load().(string)}}, nil
		}}
	run := func(s *scene, cfg backup.Config) *backup.Binlogs {
		binlogs, err := backup.New(cfg)
		s.must(err)
		var running sync.WaitGroup
		running.Go(func() { binlogs.Run(s.Context()) })
		s.Cleanup(running.Wait)
		return binlogs
	}
	oldest := func(file string) error {
		return expect(s.oldestLog(0) == file, "the oldest file is %s, not %s", s.oldestLog(0), file)
	}
	s.sql(0, "SET GLOBAL binlog_expire_logs_seconds=0")

	s.step("a file stays until the archive has it", func(s *scene) {
		file := s.note(0)
		peer.Store(position())
		s.age(0)
		young, archiving := s.currentLog(0), cfg
		dir := s.TempDir()
		archiving.Storage = s.open(store.Config{Location: dir})
		s.archive = backup.Archive{Store: archiving.Storage, Group: group}
		obstacle := filepath.Join(dir, group) // where the archive needs a directory
		s.must(os.WriteFile(obstacle, nil, 0o600))
		binlogs := run(s, archiving)
		s.await(func() error { return expect(binlogs.PurgeError() != "", "%+v", binlogs.Status()) })
		s.must(oldest(file))
		s.must(os.Remove(obstacle))
		s.rotateUntil(0, func() error { return oldest(young) })
		stored, err := s.archive.Segments(s.Context())
		s.must(expect(err == nil && len(stored) == 1 && stored[0].LastGTID == position(), "the archive has %+v: %v", stored, err))
	})
	s.step("after the end of backups, a file stays until the other servers have it", func(s *scene) {
		file := s.note(0)
		s.age(0)
		young, binlogs := s.currentLog(0), run(s, cfg)
		s.rotateUntil(0, func() error {
			return expect(strings.Contains(binlogs.Status().Job.Kept, "still needs"), "%+v", binlogs.Status())
		})
		s.must(oldest(file))
		peer.Store(position())
		s.rotateUntil(0, func() error { return oldest(young) })
	})
}
