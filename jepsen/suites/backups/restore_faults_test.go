package backups

import (
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/zerokeeper/zero/agent/backup/restore"
	"github.com/zerokeeper/zero/jepsen/fleet"
)

// ballast does not compress, so a backup has several parts.
const ballast = "CREATE TABLE app.ballast (id INT PRIMARY KEY) SELECT seq AS id, RANDOM_BYTES(1000) AS body FROM app.seq_1_to_40000"

// fullBackupFails waits for the newest task's failure.
func (s *scene) fullBackupFails(text string) {
	s.Helper()
	s.await(func() error {
		_, tasks, _ := strings.Cut(s.zeroctl("backup", "status", "-o", "json").Stdout, "[")
		newest, _, _ := strings.Cut(tasks, "}")
		return expect(strings.Contains(newest, `"failed"`) && strings.Contains(newest, text), "want %q: %s", text, newest)
	})
	s.must(expect(len(s.survey("list").Backups) == 0, "a failed backup is listed"))
}

func TestFullBackupFaults(t *testing.T) {
	onlyLong(t)
	s := newScene(t, 2, "--backup-continuous")
	s.sql(0, ballast)
	stop := s.tally(0)
	s.startProxy()
	start := func(s *scene, db int) {
		s.awaitZeroctl("backup", "create", group, "--no-wait", "--from", s.dbs[db].Addr())
	}
	for _, at := range [][2]string{{"PUT", "/parts/"}, {"GET", "/parts/"}, {"PUT", "/full/"}} {
		s.step(fmt.Sprint("the agent is killed at ", at), func(s *scene) {
			var reached atomic.Bool
			s.relay.set(at[0], at[1], func(http.ResponseWriter, *http.Request, http.Handler) {
				reached.Store(true)
				<-s.Context().Done()
			})
			start(s, 1)
			s.await(func() error { return expect(reached.Load(), "no such request") })
			s.must(s.agents[1].Kill())
			s.must(s.agents[1].Start(s.Context()))
			s.fullBackupFails("the agent stopped")
		})
	}
	s.step("the storage returns other bytes", func(s *scene) {
		s.relay.set("GET", "/parts/", flipDownload)
		start(s, 1)
		s.fullBackupFails("damaged")
	})
	s.step("the server is killed", func(s *scene) {
		reached, release := s.relay.hold("PUT", "/parts/")
		start(s, 1)
		s.await(reached)
		s.must(s.dbs[1].Kill())
		release()
		s.fullBackupFails(`"copy"`)
		s.must(s.dbs[1].Start(s.Context()))
		s.must(s.fleet.AwaitSettled(s.Context(), group, 1))
	})
	s.step("a switch does not wait", func(s *scene) {
		reached, release := s.relay.hold("PUT", "/parts/")
		defer release()
		start(s, 0)
		s.await(reached)
		stop()
		result := s.zeroctl("switch", "start", "--group", group, "--to", "1", "--reason", "test")
		s.must(expect(result.Code == 0, "%+v", result))
		s.fullBackupFails("switch")
	})
	s.step("the storage is killed and returns", func(s *scene) {
		stop := s.tally(1)
		reached, release := s.relay.hold("PUT", "/parts/")
		start(s, 0)
		s.await(reached)
		s.must(s.s3.Kill())
		release()
		s.must(s.s3.Start(s.Context()))
		s.await(func() error { return expect(len(s.survey("list").Backups) == 1, "no backup") })
		stop()
		s.archived(1)
		s.restores(s.momentOf(s.dbs[1]))
		s.checkAgentMemory()
	})
}

func TestRestoreFaults(t *testing.T) {
	onlyLong(t)
	s := newScene(t, 1, "--backup-continuous")
	outside := t.TempDir()
	s.sql(0, ballast, "CREATE TABLE app.far DATA DIRECTORY '"+outside+"' SELECT 1 AS n")
	stop := s.tally(0)
	s.fullBackup()
	stop()
	s.sql(0, "UPDATE app.far SET n = 2", "CREATE TABLE app.farther DATA DIRECTORY '"+outside+"' SELECT 1 AS n",
		"SET GLOBAL binlog_checksum = NONE", "SET gtid_domain_id = 3", "UPDATE app.far SET n = 3", "SET gtid_domain_id = 0",
		"SET GLOBAL binlog_checksum = CRC32, GLOBAL log_bin_compress = ON", "UPDATE app.ballast SET body = RANDOM_BYTES(1000)")
	want, idle := s.momentOf(s.dbs[0]), s.nextSecond()
	s.archived(0)
	s.step("an idle time, two domains, tables outside the data directory, and a cut download", func(s *scene) {
		since := time.Now()
		s.await(func() error { return expect(s.survey("list").Primary.Time.After(since), "no new mark") })
		var gets atomic.Int32
		s.relay.set("GET", ".zst", func(w http.ResponseWriter, r *http.Request, pass http.Handler) {
			if gets.Add(1)%3 == 1 {
				cutDownload(100)(w, r, pass)
			} else {
				pass.ServeHTTP(w, r)
			}
		})
		defer s.relay.heal()
		db, _ := s.restores(want, "--to-time", idle)
		inside, _ := filepath.Glob(db.DataDir() + "/app/far*.ibd")
		s.must(expect(len(inside) == 2, "inside: %v", inside))
	})
	s.step("a kill at each phase", func(s *scene) {
		dir := filepath.Join(s.TempDir(), "a long name with spaces, 'quotes' and ü"+strings.Repeat("x", 100))
		for _, sign := range []string{"relay.000001", "data/ibdata1", "init.sql", "master.info"} {
			cmd := exec.CommandContext(s.Context(), filepath.Join(s.bin, "zeroctl"), s.backupArgs("restore", "--dir", dir, "--owner", "root")...)
			s.must(cmd.Start())
			s.await(func() error {
				_, err := os.Stat(filepath.Join(dir, ".zero-restore", sign))
				return err
			})
			s.must(cmd.Process.Kill())
			s.must(expect(cmd.Wait() != nil, "the kill came too late"))
			left, _ := os.ReadDir(dir)
			s.must(expect(len(left) == 1, "left: %v", left))
		}
		s.fromStorage(new(restore.Report), "restore", "--dir", dir, "--owner", "root")
	})
	for _, size := range []string{"1m", "100m", "200m"} {
		s.step("a disk of "+size, func(s *scene) {
			dir := s.TempDir()
			s.must(unix.Mount("tmpfs", dir, "tmpfs", 0, "size="+size))
			defer unix.Unmount(dir, unix.MNT_DETACH)
			s.restoreFails(dir, "error")
		})
	}
	s.step("a bad option", func(s *scene) { s.restoreFails(s.TempDir(), "no-such-option", "--server-option", "no-such-option") })
	s.step("a change that was never logged", func(s *scene) {
		s.sql(0, "SET STATEMENT sql_log_bin = 0 FOR INSERT INTO app.far VALUES (9)", "DELETE FROM app.far WHERE n = 9")
		s.archived(0)
		s.restoreFails(s.TempDir(), want.gtid)
	})
}

func TestScheduleAndRetention(t *testing.T) {
	onlyLong(t)
	const every = 15 * time.Second
	s := newScene(t, 3, "--backup-continuous", "--backup-every", every.String(), "--backup-retention", "10s", "--backup-retention-confirmed", "10s")
	stop := s.tally(0)
	slots := map[time.Time]string{}
	var survey restore.Survey
	s.await(func() error {
		survey = s.survey("list")
		for _, b := range survey.Backups {
			slot := b.Ended.Truncate(every)
			s.must(expect(b.Server != s.dbs[0].Addr() && (slots[slot] == "" || slots[slot] == b.ID), "%+v beside %v", b, slots))
			slots[slot] = b.ID
		}
		s.nextSecond()
		return expect(len(slots) > len(survey.Backups), "none of %v has expired", slots)
	})
	stop()
	s.archived(0)
	s.restores(s.momentOf(s.dbs[0]))
	_, metrics, err := fleet.Get(s.Context(), s.agents[0].URL("/metrics"))
	s.must(expect(strings.Contains(string(metrics), "\nzero_backup_full_newest_timestamp_seconds 1."), "no newest backup: %v", err))
}
