package backups

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/zerokeeper/zero/agent/backup/restore"
	"github.com/zerokeeper/zero/jepsen/fleet"
	"github.com/zerokeeper/zero/jepsen/testkit"
)

func TestReplaySpeed(t *testing.T) {
	replaySpeed(t, testkit.FlavorMariaDB, "--innodb-log-file-size=1G")
}
func TestMySQLReplaySpeed(t *testing.T) {
	replaySpeed(t, testkit.FlavorMySQL, "--innodb-redo-log-capacity=1G")
}

// replaySpeed compares scattered updates on a live server, which has the table in memory, with their replay.
// The replay's time includes the private server's start and shutdown. Set TMPDIR to a real disk.
func replaySpeed(t *testing.T, flavor, redo string) {
	const rows, transactions, rowsEach = 1 << 19, 3000, 100
	onlyLong(t)
	fleet.Reserve(t, fleet.Machine)
	s := newStorageOf(t, flavor, 1)
	s.serverArgs = []string{"--innodb-buffer-pool-size=1G", "--sync-binlog=1", "--innodb-flush-log-at-trx-commit=1", redo}
	s.startGroup(1, []string{"--backup-continuous"})
	s.sql(0, "CREATE TABLE app.wide (id INT PRIMARY KEY, n INT, pad VARBINARY(800))", "INSERT INTO app.wide VALUES (0, 0, REPEAT('x', 800))")
	for have := 1; have < rows; have += min(have, 1<<15) {
		s.sql(0, "SET sql_log_bin = 0", fmt.Sprintf("INSERT INTO app.wide SELECT id + %d, n, pad FROM app.wide WHERE id < %d", have, min(have, 1<<15)), "SET sql_log_bin = 1")
	}
	s.fullBackup()
	var live time.Duration
	for i := 0; i < transactions; {
		updates := []string{"SET binlog_format = ROW"}
		for ; len(updates) <= 100; i++ {
			ids := make([]string, rowsEach)
			for j := range ids {
				ids[j] = fmt.Sprint((i*rowsEach + j) * 324_029 % rows)
			}
			updates = append(updates, "UPDATE app.wide SET n = n + 1 WHERE id IN ("+strings.Join(ids, ",")+")")
		}
		began := time.Now()
		s.sql(0, updates...)
		live += time.Since(began)
	}
	s.archived(0)
	s.must(s.agents[0].Kill())
	s.must(s.dbs[0].Kill())
	var began, ended time.Time
	report, err := restore.Request{Archive: s.archive, Phase: func(phase string) {
		ended = time.Now()
		if strings.HasPrefix(phase, "applying") {
			began = ended
		}
	}}.Restore(s.Context(), s.path("restored"), -1, -1)
	s.must(err)
	s.must(expect(report.Transactions >= transactions, "replayed only %d transactions", report.Transactions))
	ratio := ended.Sub(began).Seconds() / live.Seconds()
	s.Logf("live %.1f s, replayed %.1f s, ratio %.2f", live.Seconds(), ended.Sub(began).Seconds(), ratio)
	if ratio > 2 {
		s.Error("more than 2")
	}
}
