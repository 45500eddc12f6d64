package backups

import (
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/zerokeeper/zero/agent/backup/crypt"
	"github.com/zerokeeper/zero/agent/backup/restore"
	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/jepsen/fleet"
)

// shows waits until the keeper's status or metrics have every text.
func (s *scene) shows(texts ...string) {
	s.Helper()
	s.await(func() error {
		_, metrics, err := fleet.Get(s.Context(), s.keeper.URL("/metrics"))
		status := s.zeroctl("status", "-o", "json").Stdout
		for _, text := range texts {
			if !strings.Contains(status, text) && !strings.Contains(string(metrics), text) {
				time.Sleep(250 * time.Millisecond) // each look starts a process
				return fmt.Errorf("no %q in %s: %v", text, status, err)
			}
		}
		return nil
	})
}

// throttle answers SlowDown for a while from the first request on. If cut is set, that request breaks off in its body.
func throttle(length time.Duration, cut bool) breakage {
	var first atomic.Pointer[time.Time]
	return func(w http.ResponseWriter, r *http.Request, pass http.Handler) {
		switch {
		case first.CompareAndSwap(nil, new(time.Now())) && cut:
			cutDownload(1000)(w, r, pass)
		case time.Since(*first.Load()) < length:
			io.Copy(io.Discard, r.Body)
			w.WriteHeader(http.StatusServiceUnavailable)
			io.WriteString(w, "<Error><Code>SlowDown</Code></Error>")
		default:
			pass.ServeHTTP(w, r)
		}
	}
}

func TestScheduledDrills(t *testing.T) {
	fleet.Variant(t, "TestRestore")
	scratch := t.TempDir()
	s := newScene(t, 2, "--backup-continuous", "--backup-drill-every", "16s", "--backup-drill-dir", scratch, "--backup-drill-reserve", "64MiB")
	defer func() { // a drill ends with its agent, and removes its files
		for _, agent := range s.agents {
			s.must(agent.Kill())
		}
		s.await(func() error {
			left, _ := filepath.Glob(scratch + "/*/*")
			return expect(len(left) == 0, "left: %v", left)
		})
	}()
	account, err := mysql.VerifySQL(mysql.InitParams{
		AgentUser: s.agentAccount.User, AgentPassword: s.agentAccount.Password, ReplicationUser: s.replicationAccount.User, ReplicationPassword: s.replicationAccount.Password,
	})
	s.must(err)
	s.sql(0, strings.Split(strings.TrimSpace(account), ";\n")...)
	s.shows("no restore test has restored host group orders yet")
	stop := s.tally(0)
	s.fullBackup()
	stop()
	s.shows("a restore test has restored host group orders up to", `zero_keeper_group_restore_proven_timestamp_seconds{host_group="orders"} 1.`)
	s.must(expect(strings.Contains(s.agents[1].LogTail(100), "the restore test passed"), "the replica's agent has not drilled"))
	s.shows("rows equal the primary's")
	if !*long {
		return
	}
	s.step("an operator's drill compares rows", func(s *scene) {
		s.sql(0, "CREATE USER reader IDENTIFIED BY '"+password+"'", "GRANT SELECT ON *.* TO reader")
		var report restore.Report
		s.fromStorage(&report, "drill", "--scratch", s.TempDir(), "--compare", s.dbs[0].Addr(), "--user", "reader", "--password-ref", s.passwordRef)
		s.must(expect(report.Compared.Tables == len(report.Tables) && report.Compared.Rows > 0, "%+v", report.Compared))
	})
	s.step("the result survives restarts", func(s *scene) {
		s.relay.set("GET", "/parts/", throttle(time.Hour, false)) // no other drill ends
		defer s.relay.heal()
		for _, agent := range s.agents {
			s.must(agent.Kill())
			s.must(agent.Start(s.Context()))
		}
		s.shows("a restore test has restored host group orders up to")
	})
	s.step("a damaged backup fails the drill", func(s *scene) {
		s.spoil("parts/*/*")
		s.shows("drill-failed", "damaged", `zero_keeper_group_drill_failed{host_group="orders"} 1`, "a restore test has restored")
	})
	s.step("no host has room", func(s *scene) {
		s.shows(`zero_keeper_group_drill_failed{host_group="orders"} 0`)
		s.must(unix.Mount("tmpfs", scratch, "tmpfs", 0, "size=70m"))
		defer unix.Unmount(scratch, unix.MNT_DETACH)
		s.shows("drill-impossible", "MiB free", `zero_keeper_group_drill_overdue{host_group="orders"} 1`)
	})
	s.checkAgentMemory()
}

func TestDrillNeedsTheKey(t *testing.T) {
	onlyLong(t)
	keyFile, recipient, err := crypt.Generate()
	must(t, err)
	s := newScene(t, 2, "--backup-continuous", "--backup-recipients", recipient, "--backup-drill-every", "8s", "--backup-drill-reserve", "64MiB")
	s.fullBackup()
	s.shows("drill-impossible", "the private key is missing")

	identity, err := s.fleet.Secret("identity", keyFile)
	s.must(err)
	reached, release := s.relay.hold("GET", "/parts/")
	s.must(s.agents[0].Kill())
	s.must(s.agents[0].Start(s.Context(), "--backup-identity-ref", identity))
	s.await(reached)
	children := fmt.Sprintf("for p in $(cat /proc/%d/task/*/children); do echo $(cut -d' ' -f19 /proc/$p/stat) $(cat /proc/$p/oom_score_adj); done", s.agents[0].PID())
	priorities, err := s.fleet.RunInput(s.Context(), "", "sh", "-c", children)
	s.must(expect(strings.Contains(priorities.Stdout, "10 1000"), "the drill does not give way: %+v, %v", priorities, err))
	release()
	s.shows("a restore test has restored host group orders up to", `zero_keeper_group_drill_overdue{host_group="orders"} 0`)
}

func TestGapStartsABackup(t *testing.T) {
	onlyLong(t)
	s := newScene(t, 1, "--backup-continuous")
	s.fullBackup()
	s.must(s.agents[0].Kill())
	s.sql(0, "FLUSH BINARY LOGS", "CREATE TABLE app.unarchived SELECT 1 AS n", "FLUSH BINARY LOGS", "CREATE TABLE app.later SELECT 2 AS n")
	s.await(func() error {
		s.sql(0, "PURGE BINARY LOGS BEFORE NOW() + INTERVAL 1 DAY")
		logs, err := s.dbs[0].Rows(s.Context(), "SHOW BINARY LOGS")
		return expect(len(logs) == 1, "%v, %v", logs, err)
	})
	s.must(s.agents[0].Start(s.Context()))
	s.shows("archive-gap", `zero_keeper_group_archive_gap{host_group="orders"} 1`)
	s.shows(`zero_keeper_group_archive_gap{host_group="orders"} 0`)
	tasks := s.zeroctl("backup", "status", "-o", "json").Stdout
	s.must(expect(strings.Count(tasks, `"archive-gap"`) == 1, "%s", tasks))
	s.restores(s.momentOf(s.dbs[0]))
}

func TestThrottledStorage(t *testing.T) {
	onlyLong(t)
	s := newScene(t, 1, "--backup-continuous")
	s.sql(0, ballast)
	s.step("a backup outlasts SlowDown outside its locks", func(s *scene) {
		s.relay.set("GET", "/parts/", throttle(25*time.Second, false))
		s.fullBackup()
	})
	s.step("also in its first upload", func(s *scene) {
		s.sql(0, "INSERT INTO app.ballast SELECT id + 40000, RANDOM_BYTES(1000) FROM app.ballast") // more than the agent buffers
		s.relay.set("PUT", "/parts/", throttle(25*time.Second, false))
		s.fullBackup()
	})
	drill := func(s *scene, args ...string) fleet.Result {
		return s.zeroctl(s.backupArgs("drill", append(args, "--scratch", s.TempDir())...)...)
	}
	s.step("a restore outlasts SlowDown in the middle of an object", func(s *scene) {
		s.relay.set("GET", "/parts/", throttle(25*time.Second, true))
		result := drill(s)
		s.Log(result.Stderr)
		s.must(expect(result.Code == 0 && strings.Contains(result.Stderr, "waiting for the storage") && strings.Contains(result.Stderr, "answers again"), "%+v", result))
	})
	s.step("a longer outage is no damage", func(s *scene) {
		s.relay.set("GET", "/parts/", throttle(time.Hour, true))
		result := drill(s, "--storage-wait", "1s")
		s.must(expect(result.Code != 0 && strings.Contains(result.Stdout, "gave up") && !strings.Contains(result.Stdout, "damaged"), "%+v", result))
	})
	s.step("keys that only read", func(s *scene) {
		s.relay.set("PUT", "/holds/", answer(http.StatusForbidden))
		var report restore.Report
		s.fromStorage(&report, "drill", "--scratch", s.TempDir())
		s.must(expect(strings.Contains(fmt.Sprint(report.Warnings), "cannot hold its backup"), "%+v", report))
	})
	s.step("a disk that fills at each phase", func(s *scene) {
		for _, size := range []string{"1m", "100m", "140m"} {
			dir := s.TempDir()
			s.must(unix.Mount("tmpfs", dir, "tmpfs", 0, "size="+size))
			defer unix.Unmount(dir, unix.MNT_DETACH)
			s.restoreFails(dir, "MiB free")
		}
	})
	s.step("a missing part", func(s *scene) {
		parts, _ := filepath.Glob(filepath.Join(s.bucketDir, group, "parts/*/*1"))
		s.must(os.Remove(parts[len(parts)-1]))
		s.restoreFails(s.TempDir(), "no such object")
		holds, err := s.archive.Store.List(s.Context(), group+"/holds")
		s.must(expect(len(holds) == 0 && err == nil, "holds are left: %v, %v", holds, err))
	})
}
