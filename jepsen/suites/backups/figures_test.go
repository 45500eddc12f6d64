package backups

import (
	"context"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/zerokeeper/zero/jepsen/fleet"
	"github.com/zerokeeper/zero/jepsen/testkit"
)

// sysbench runs oltp_write_only on the first server.
func (s *scene) sysbench(args ...string) (string, error) {
	ctx, cancel := context.WithTimeout(s.Context(), 3*patience)
	defer cancel()
	result, err := s.fleet.Run(ctx, "sysbench", append([]string{"oltp_write_only",
		"--mysql-socket=" + s.dbs[0].Socket(), "--mysql-user=root", "--mysql-db=app", "--table-size=100000"}, args...)...)
	return result.Stdout, expect(err == nil && result.Code == 0, "sysbench: %+v, %v", result, err)
}

func (s *scene) checkAgentMemory() {
	status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", s.agents[0].PID()))
	s.must(err)
	_, rest, _ := strings.Cut(string(status), "VmHWM:")
	var kib int
	_, err = fmt.Sscan(rest, &kib)
	s.must(err)
	s.Logf("peak resident memory of the agent: %d MiB", kib>>10)
	if kib >= 128<<10 {
		s.Error("128 MiB or more")
	}
}

func TestBinlogSpeed(t *testing.T) {
	onlyLong(t)
	fleet.Reserve(t, fleet.Machine)
	s := newScene(t, 1, noStorage...)
	_, err := s.sysbench("prepare")
	s.must(err)
	s.sql(0, "CREATE TABLE app.copy ENGINE=MyISAM SELECT * FROM app.sbtest1")
	for range 50 {
		s.sql(0, "TRUNCATE app.copy", "INSERT INTO app.copy SELECT * FROM app.sbtest1")
	}
	s.must(s.agents[0].Restart(s.Context(), "--backup-storage", s.TempDir(), "--binlog-retention=1h"))
	direct := s.request("S3")
	direct.BucketHost, direct.BucketPort = s.fleet.Net().Addr(s3Host).String(), s3Port
	const least = 150 // MB/s
	for _, request := range []*backupRequest{{BackupId: "directory"}, direct} {
		syscall.Sync()
		start := time.Now()
		job, err := s.tryBinlogBackup(0, request)
		s.must(err)
		rate := float64(job.Bytes) / 1e6 / time.Since(start).Seconds()
		s.Logf("%s: %d MB stored as %d MB and read back, at %.0f MB/s", job.Id, job.Bytes/1e6, job.Stored/1e6, rate)
		if rate < least {
			testkit.MissedSpeed(s, "less than %v MB/s", least)
		}
		s.checkAgentMemory()
	}
	s.step("continuous mode, a binlog backup and a full backup at once", func(s *scene) {
		s.must(s.agents[0].Restart(s.Context(), append(s.storageFlags("backup-"), "--backup-storage=s3://"+bucket+"/again", "--backup-continuous", "--binlog-retention=1h")...))
		s.must(os.RemoveAll(s.bucketDir + "/" + group))
		outcome := s.startBinlogBackup(0, "again")
		s.awaitZeroctl("backup", "create", group)
		s.must(<-outcome)
		s.checkAgentMemory()
	})
}

// TestBinlogLag measures from a commit until the agent reports that the storage has that commit.
func TestBinlogLag(t *testing.T) {
	onlyLong(t)
	fleet.Reserve(t, fleet.Machine)
	s := newScene(t, 1, "--backup-continuous")
	_, err := s.sysbench("prepare")
	s.must(err)
	s.archived(0)
	outcome := make(chan error, 1)
	go func() {
		report, err := s.sysbench("--threads=8", "--time=30", "run")
		s.Log(regexp.MustCompile(`transactions:.*`).FindString(report))
		outcome <- err
	}()
	sequence := func(gtid string) (n int) {
		_, err := fmt.Sscanf(gtid, "%d-%d-%d", &n, &n, &n)
		s.must(err)
		return n
	}
	var lags []time.Duration
	waiting := map[time.Time]int{}
	for tick := time.Tick(50 * time.Millisecond); len(outcome) == 0 || len(waiting) > 0; {
		if now := <-tick; len(outcome) == 0 {
			waiting[now] = sequence(s.value(0, "SELECT @@gtid_binlog_pos"))
		}
		archived := sequence(s.binlogStatus(0).Archived)
		for at, n := range waiting {
			if n <= archived || time.Since(at) > patience {
				lags = append(lags, time.Since(at))
				delete(waiting, at)
			}
		}
	}
	s.must(<-outcome)
	slices.Sort(lags)
	p99 := lags[len(lags)*99/100]
	s.Logf("lag of %d samples: median %v, p99 %v", len(lags), lags[len(lags)/2], p99)
	if p99 > 2*time.Second {
		testkit.MissedSpeed(s, "more than 2 s")
	}
	s.checkAgentMemory()
}
