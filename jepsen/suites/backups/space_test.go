package backups

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/zerokeeper/zero/jepsen/fleet"
	"github.com/zerokeeper/zero/jepsen/testkit"
	"github.com/zerokeeper/zero/transport/durable"
)

func TestShortOfSpace(t *testing.T) {
	onlyLong(t)
	testkit.NeedMaria(t)
	shortOfSpace(newHosts(t, "", 2))
}

func TestMySQLShortOfSpace(t *testing.T) {
	onlyLong(t)
	testkit.NeedMySQL(t)
	shortOfSpace(newHosts(t, testkit.FlavorMySQL, 2))
}

// shortOfSpace has its logs on volumes that are smaller than max_binlog_size.
func shortOfSpace(s *scene) {
	s.startOnSmallVolumes()
	s.sql(0, "CREATE DATABASE app", "CREATE TABLE app.wide (n INT PRIMARY KEY, pad LONGBLOB)", "INSERT INTO app.wide VALUES (0, REPEAT('x', 500000))")
	s.step("an older edition only warns", func(s *scene) {
		s.publishEdition(fleet.Edition{Number: 1, Because: "it purges nothing for space"})
		first := s.oldestLog(1)
		s.fillLogs(1, 0.90)
		s.statusSays("server-disk", "of binary logs", "of relay logs", "--raise")
		s.must(expect(s.oldestLog(1) == first, "%s is gone", first))
		s.publishEdition(fleet.Edition{})
		s.hasRoom()
	})
	s.step("logs pass through", func(s *scene) {
		for range 150 {
			s.logMegabyte()
			s.hasRoom()
		}
		s.await(func() error {
			status := s.zeroctl("status").Stdout
			return expect(strings.Contains(status, "DISKS") && !strings.Contains(status, "server-disk"), "%s", status)
		})
		s.comesToSay("events", "BinlogPurge")
	})
	s.step("an absent server holds them", func(s *scene) {
		s.fillLogs(0, 0.1)
		s.must(s.agents[1].Kill())
		s.comesToSay("status -o json", `"agent-`)
		first := s.oldestLog(0)
		undo := s.ballast(0)
		s.statusSays("binary logs stay", "may need them", "zeroctl server remove")
		s.must(expect(s.oldestLog(0) == first, "%s is gone", first))
		s.must(s.agents[1].Start(s.Context()))
		s.purges(first)
		undo()
	})
	s.step("the archive holds them", func(s *scene) {
		dir := s.smallVolume("archive")
		s.must(s.agents[0].Restart(s.Context(), "--backup-storage", dir, "--backup-keepers-every=0"))
		s.await(func() error { return expect(s.value(0, "SELECT @@read_only + 0") == "0", "the primary is read-only") })
		s.await(func() error { return unix.Mount("", dir, "", unix.MS_REMOUNT|unix.MS_RDONLY, "") })
		for range 10 {
			s.logMegabyte()
		}
		file := s.oldestLog(0)
		s.sql(0, "FLUSH LOCAL BINARY LOGS")
		s.note(0)
		s.ballast(0)
		s.statusSays("the archive lacks them", "zeroctl backup disable")
		s.must(expect(s.oldestLog(0) == file, "%s is gone", file))
		s.must(unix.Mount("", dir, "", unix.MS_REMOUNT, ""))
		s.purges(file)
		s.must(expect(s.binlogMetric(0, "stored_bytes_total") > 0, "nothing was archived"))
	})
}

func (s *scene) smallVolume(name string) string {
	dir := s.path(name)
	s.must(os.Mkdir(dir, 0o700))
	s.must(unix.Mount("tmpfs", dir, "tmpfs", 0, "size=64m"))
	s.Cleanup(func() { s.must(unix.Unmount(dir, unix.MNT_DETACH)) })
	return dir
}

func (s *scene) startOnSmallVolumes() {
	keepers, err := s.fleet.NewKeepers(s.Context(), fleet.KeeperConfig{Process: s.process(keeperHost)})
	s.must(err)
	s.keeper = keepers[0]
	s.must(s.keeper.Start(s.Context()))
	for i := range 2 {
		logs := s.smallVolume(fmt.Sprint("logs", i))
		db, err := s.fleet.NewMaria(s.Context(), fleet.MariaConfig{
			Name: fmt.Sprint("db", i+1), Host: s.fleet.Host(firstDBHost + i),
			Args: []string{"--log-bin=" + logs + "/binlog", "--relay-log=" + logs + "/relay"},
		})
		s.must(err)
		s.dbs = append(s.dbs, db)
	}
	s.must(s.fleet.StartGroup(s.Context(), s.dbs, password))
	for i, db := range s.dbs {
		agent, err := s.fleet.NewAgent(s.Context(), fleet.AgentConfig{
			Name: fmt.Sprint("agent", i+1), Process: s.process(firstDBHost + i), Maria: db, Account: s.agentAccount, Replication: s.replicationAccount,
			Args: []string{"--unwatched-disks", s.path() + "," + os.TempDir()},
		})
		s.must(err)
		s.agents = append(s.agents, agent)
	}
	s.must(fleet.StartAll(s.Context(), s.agents...))
	s.publish()
	s.healthy()
}

func (s *scene) publishEdition(edition fleet.Edition) {
	text := fleet.Configuration{
		Cluster: cluster, Group: group, Servers: s.dbs, User: "zero_probe", PasswordRef: s.passwordRef, Edition: edition,
		Switch: withoutProxies,
	}.YAML()
	s.must(os.WriteFile(s.path("edition.yaml"), []byte(text), 0o600))
	s.awaitZeroctl("config", "push", s.path("edition.yaml"), "--yes", "--allow", "delete-data,admit-accounts")
}

func (s *scene) logUsage(db int) (_ durable.Usage, share float64) {
	u, err := durable.UsageOf(s.path(fmt.Sprint("logs", db)))
	s.must(err)
	return u, float64(u.UsedBytes) / float64(u.UsedBytes+u.FreeBytes)
}

func (s *scene) logMegabyte() {
	s.sql(0, "UPDATE app.wide SET n = n + 1")
	s.must(s.dbs[1].WaitCaughtUp(s.Context(), s.dbs[0]))
}

func (s *scene) fillLogs(db int, to float64) {
	for _, share := s.logUsage(db); share < to; _, share = s.logUsage(db) {
		s.logMegabyte()
	}
}

// hasRoom writes while it waits, because MySQL keeps the binary log and the relay log of its last transaction.
func (s *scene) hasRoom() {
	s.await(func() error {
		s.note(0)
		_, primary := s.logUsage(0)
		_, replica := s.logUsage(1)
		return expect(max(primary, replica) < 0.90, "the volumes are %.2f and %.2f full", primary, replica)
	})
}

// purges waits until the primary has purged a file. It writes, because MySQL keeps its last transaction.
func (s *scene) purges(file string) {
	s.note(0)
	s.await(func() error { return expect(s.oldestLog(0) > file, "%s stays", file) })
}

// ballast fills a server's volume to 94 %.
func (s *scene) ballast(db int) (undo func()) {
	u, _ := s.logUsage(db)
	path := s.path(fmt.Sprint("logs", db), "ballast")
	s.must(os.WriteFile(path, make([]byte, u.FreeBytes-(u.UsedBytes+u.FreeBytes)*6/100), 0o600))
	return func() { s.must(os.Remove(path)) }
}

// statusSays waits for the texts, wherever their lines are broken.
func (s *scene) statusSays(texts ...string) {
	s.Helper()
	var out string
	s.await(func() error {
		out = s.zeroctl("status").Stdout
		words := strings.Join(strings.Fields(out), " ")
		return expect(!slices.ContainsFunc(texts, func(text string) bool { return !strings.Contains(words, text) }), "want %q in %s", texts, out)
	})
	s.Log(out)
}
