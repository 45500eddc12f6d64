package backups

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/zerokeeper/zero/jepsen/fleet"
	"github.com/zerokeeper/zero/jepsen/testkit"
	"github.com/zerokeeper/zero/transport/wait"
)

// newPolicyScene starts two servers whose agents know no storage.
func newPolicyScene(t *testing.T, flavor string) *scene {
	s := newStorageOf(t, flavor, 2)
	if !s.fleet.Closed() {
		t.Skip("only a closed fleet carries secrets")
	}
	keepers, err := s.fleet.NewKeepers(t.Context(), fleet.KeeperConfig{Process: s.process(keeperHost)})
	s.must(err)
	s.keeper = keepers[0]
	s.must(s.keeper.Start(t.Context()))
	s.startServers(2)
	for i, db := range s.dbs {
		agent, err := s.fleet.NewAgent(t.Context(), fleet.AgentConfig{
			Name: fmt.Sprint("agent", i+1), Process: s.process(firstDBHost + i), Maria: db, Account: s.agentAccount, Replication: s.replicationAccount,
			Args: []string{"--backup-drill-reserve", "64MiB", "--rehearse-every", "5s"},
		})
		s.must(err)
		s.agents = append(s.agents, agent)
	}
	s.must(fleet.StartAll(t.Context(), s.agents...))
	s.publish()
	s.healthy()
	return s
}

// enable runs "backup enable", which must exit with code and print text.
func (s *scene) enable(code int, text string, flags ...string) string {
	s.Helper()
	result := s.zeroctl(append([]string{"backup", "enable", group}, flags...)...)
	s.Log(result.Stdout, result.Stderr)
	s.must(expect(result.Code == code && strings.Contains(result.Stdout+result.Stderr, text), "want %d and %q: %+v", code, text, result))
	return result.Stdout
}

// comesToSay waits until a command prints every text. The schedules that it waits for take up to a minute.
func (s *scene) comesToSay(command string, texts ...string) {
	s.Helper()
	for deadline := time.Now().Add(time.Minute + patience); ; wait.Sleep(s.Context(), 500*time.Millisecond) {
		result := s.zeroctl(strings.Fields(command)...)
		if !slices.ContainsFunc(texts, func(text string) bool { return !strings.Contains(result.Stdout, text) }) {
			return
		}
		s.must(expect(time.Now().Before(deadline), "want %q: %+v", texts, result))
	}
}

func TestPolicy(t *testing.T) {
	testkit.NeedMaria(t)
	followPolicy(newPolicyScene(t, ""))
}

func TestMySQLPolicy(t *testing.T) {
	onlyLong(t)
	testkit.NeedMySQL(t)
	followPolicy(newPolicyScene(t, testkit.FlavorMySQL))
}

func followPolicy(s *scene) {
	s.comesToSay("status", "orders: has lossless; lacks", "archive (off), full backup (off), restore test (off)")
	flags := append(s.storageFlags(""), "--key-file", s.path("backup.key"), "--drill-every", "8s", "--purge-after", "1s")
	s.step("a failed check leaves nothing behind", func(s *scene) {
		s.enable(exitRefused, "denies access", append(s.storageFlags("")[:6], "--s3-secret-key-ref", s.passwordRef)...)
		left := s.zeroctl("secret", "list").Stdout + s.zeroctl("config", "show").Stdout
		s.must(expect(!strings.Contains(left, "backup.") && !strings.Contains(left, "backup:"), "%s", left))
	})
	s.step("one command turns everything on", func(s *scene) {
		s.enable(0, "done on agent2", flags...)
		s.enable(0, `"changed": false`, append(flags, "-o", "json")...)
		s.sql(0, "CREATE TABLE app.early (id INT PRIMARY KEY)", "FLUSH BINARY LOGS", "INSERT INTO app.early VALUES (1)")
		s.await(func() error {
			logs, err := s.dbs[0].Rows(s.Context(), "SHOW BINARY LOGS")
			return expect(len(logs) == 1, "not purged: %v, %v", logs, err)
		})
		s.comesToSay("status", "orders: has lossless, archive, full backup, restore test")
		s.enable(0, "off", "--drill-every", "0")
		found, err := s.fleet.RunInput(s.Context(), secretKey+"\nAGE-SECRET-KEY-", "sh", "-c", "grep -ralFf- k1* agent* objects | sed 's|.*/||'")
		s.must(expect(found.Stdout == "backup-policy.json\nbackup-policy.json\n", "files with a secret: %+v, %v", found, err))
	})
	s.step("an agent remembers the policy without keepers", func(s *scene) {
		s.must(s.agents[1].Kill())
		s.sql(0, "INSERT INTO app.early VALUES (2)")
		s.must(s.dbs[1].WaitCaughtUp(s.Context(), s.dbs[0]))
		s.must(s.keeper.Kill())
		s.must(s.agents[1].Launch())
		s.archived(1)
		s.must(s.keeper.Start(s.Context()))
		s.healthy()
	})
	s.step("disable keeps the backups at hand", func(s *scene) {
		_, err := s.fleet.Ctl(s.Context(), "backup", "disable", group)
		s.must(err)
		s.comesToSay("status", "archive (off), full backup (off)")
		s.healthy()
		text, err := s.fleet.Ctl(s.Context(), "backup", "verify", group)
		s.must(expect(err == nil && strings.Contains(text, "encrypted to") && !strings.Contains(text, "Not decrypted"), "%s, %v", text, err))
	})
}

// replaceS3Key restarts the S3 server with another secret key, and returns its reference.
func (s *scene) replaceS3Key(key string) string {
	s.must(s.s3.Kill())
	s.s3 = s.startS3(key, s3Host, s.at(s3Host, s3Port), "--secret", key)
	cfg := storageAt("http://" + s.at(s3Host, s3Port))
	cfg.SecretAccessKey = key
	s.archive.Store = s.open(cfg)
	s.must(os.WriteFile(s.path("next-key"), []byte(key), 0o600))
	return "${file:" + s.path("next-key") + "}"
}

func TestPolicyChanges(t *testing.T) {
	onlyLong(t)
	testkit.NeedMaria(t)
	s := newPolicyScene(t, "")
	s.enable(0, "done on", append(s.storageFlags(""), "--drill-every", "0")...)
	s.sql(0, "SET GLOBAL div_precision_increment = 9")

	ref := s.replaceS3Key("second-key")
	s.must(expect(!strings.Contains(s.enable(0, "", "--s3-secret-key-ref", ref), "first backup"), "a new S3 key has caused a backup"))
	s.sql(0, "CREATE DATABASE second")
	s.archived(0)
	s.enable(0, "", "--s3-secret-key-ref", ref, "--on-hosts")
	s.replaceS3Key("third-key")
	s.sql(0, "CREATE DATABASE third")
	s.archived(0)

	s.step("risky settings", func(s *scene) {
		s.sql(1, "SET GLOBAL binlog_format = MIXED, GLOBAL binlog_expire_logs_seconds = 600")
		s.comesToSay("status -o json", "binlog-format", "archive-expiry", "backup-outdated")
		s.sql(1, "SET GLOBAL binlog_format = ROW, GLOBAL binlog_expire_logs_seconds = 0")
	})
	s.step("a failed drill outlasts its schedule", func(s *scene) {
		parts, _ := filepath.Glob(filepath.Join(s.bucketDir, group, "parts/*/*"))
		content, err := os.ReadFile(parts[0])
		s.must(err)
		s.must(os.WriteFile(parts[0], make([]byte, len(content)), 0o600))
		s.enable(0, "", "--drill-every", "4s")
		s.comesToSay("status", "restore test (drill-failed)")
		s.enable(0, "", "--drill-every", "0")
		s.comesToSay("status -o json", "turn the restore tests on again")
	})
	s.step("an agent's flags go first", func(s *scene) {
		s.must(s.agents[1].Kill())
		s.must(s.agents[1].Start(s.Context(), "--backup-storage", s.bucketDir))
		s.comesToSay("status -o json", "backup-policy", "its own --backup-storage")
		s.enable(exitRefused, "--force")
		s.enable(0, "its own --backup-storage", "--force", "--retention", "30d")
	})
	s.step("the changed setting starts a backup of the server that has it", func(s *scene) {
		s.comesToSay("backup status", "agent1  backup-outdated  done")
	})
}
