package backups

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"google.golang.org/grpc/codes"

	"github.com/zerokeeper/zero/jepsen/fleet"
)

// noStorage leaves the agents only the storage that a request names.
var noStorage = []string{"--backup-storage=", "--backup-s3-endpoint=", "--backup-s3-access-key-id=", "--backup-s3-secret-key-ref=", "--binlog-retention=0"}

func TestBinlogBackup(t *testing.T) {
	s := newScene(t, 1, "--binlog-retention=0")
	s.step("a repeated id does nothing", func(s *scene) {
		s.note(0)
		first := s.binlogBackup(0, "monday")
		s.archiveIsExact(0)
		file := s.note(0)
		again := s.binlogBackup(0, "monday")
		s.must(expect(first.Purged > 0 && again.LastGtid == first.LastGtid && s.currentLog(0) == file, "first %v, then %v", first, again))
	})
	s.step("bad requests", badRequests)
	s.step("a file closed during the upload stays", func(s *scene) {
		s.note(0)
		reached, release := s.relay.hold(http.MethodPut, ".zst")
		first := s.startBinlogBackup(0, "slow")
		s.await(reached)
		joined := s.startBinlogBackup(0, "slow")
		s.backupFails(0, s.request("other"), codes.ResourceExhausted, "upload")
		s.must(expect(s.binlogMetric(0, "in_progress") == 1, "no job in progress"))
		file := s.note(0)
		s.sql(0, "FLUSH LOCAL BINARY LOGS")
		release()
		s.must(<-first)
		s.must(<-joined)
		s.must(expect(s.oldestLog(0) == file, "the oldest file is not %s", file))
	})
	s.step("a purge archives first", func(s *scene) {
		s.purgeAll(0)
		s.archiveIsExact(0)
	})
	s.step("metrics", func(s *scene) {
		for _, name := range []string{"jobs_total", "duration_seconds", "stored_bytes_total", "purged_files_total", `failures_total{phase="check"}`} {
			s.must(expect(s.binlogMetric(0, name) > 0, "%s is 0", name))
		}
	})
	s.step("the agent is killed", func(s *scene) { s.killDuring(binlogPhases[2], s.agents[0].Proc) })
	s.step("the server is down", func(s *scene) {
		s.probe(0, "SERVING")
		s.must(s.dbs[0].Kill())
		_, err := s.tryBinlogBackup(0, s.request("down"))
		s.must(expect(err != nil && s.binlogStatus(0).Job.Phase == "flush", "got %v", err))
		s.probe(0, `"UNKNOWN"`)
	})
}

// probe waits until grpc-health-probe prints the status.
func (s *scene) probe(db int, want string) {
	s.Helper()
	s.await(func() error {
		got, err := s.fleet.Run(s.Context(), peer(s.T, "grpc-health-probe"), "-addr", s.at(firstDBHost+db, grpcPort))
		return expect(strings.Contains(got.Stdout+got.Stderr, want) && (got.Code == 0) == (want == "SERVING"), "the probe says %+v, %v", got, err)
	})
}

func badRequests(s *scene) {
	s.must(s.archive.Store.Put(s.Context(), group+"/flush/photo.json", strings.NewReader("not a manifest")))
	for _, c := range []struct {
		change func(*backupRequest)
		code   codes.Code
		text   string
	}{
		{func(r *backupRequest) { r.BackupId = "" }, codes.InvalidArgument, "id"},
		{func(r *backupRequest) { r.BackupId = strings.Repeat("x", 129) }, codes.InvalidArgument, "128"},
		{func(r *backupRequest) { r.BackupId = "photo" }, codes.InvalidArgument, "something else"},
		{func(r *backupRequest) { r.SecretAccessKey = "" }, codes.InvalidArgument, "key"},
		{func(r *backupRequest) { r.SecretAccessKey = "wrong" }, codes.PermissionDenied, "SignatureDoesNotMatch"},
		{func(r *backupRequest) { r.AccessKeyId = "wrong" }, codes.PermissionDenied, "check the keys"},
		{func(r *backupRequest) { r.BucketRegion = "moon-1" }, codes.PermissionDenied, "region"},
		{func(r *backupRequest) { r.BucketName = "missing" }, codes.NotFound, "create the bucket"},
	} {
		request := s.request("bad")
		c.change(request)
		s.backupFails(0, request, c.code, c.text)
	}
}

func TestBinlogStorageFaults(t *testing.T) {
	fleet.Variant(t, "TestBinlogBackup")
	s := newScene(t, 1, "--binlog-retention=0")
	for _, c := range []struct {
		rule
		code  codes.Code
		phase string
	}{
		{rule{http.MethodPut, ".zst", cutUpload}, codes.Unavailable, "upload"},
		{rule{http.MethodPut, ".zst", flipUpload}, codes.Unavailable, "upload"},
		{rule{http.MethodPut, ".zst", answer(http.StatusInsufficientStorage)}, codes.ResourceExhausted, "upload"},
		{rule{http.MethodPut, ".json", loseAnswer}, codes.Unavailable, "upload"},
		{rule{http.MethodPut, ".zst", answer(http.StatusOK)}, codes.DataLoss, "verify"},
		{rule{http.MethodPut, ".json", answer(http.StatusOK)}, codes.DataLoss, "verify"},
		{rule{http.MethodGet, ".zst", flipDownload}, codes.DataLoss, "verify"},
		{rule{http.MethodGet, ".zst", cutDownload(0)}, codes.Unavailable, "verify"},
		{rule{http.MethodPut, "/flush/", answer(http.StatusInsufficientStorage)}, codes.ResourceExhausted, "manifest"},
	} {
		s.note(0)
		s.relay.set(c.method, c.path, c.do)
		s.backupFails(0, s.request("stormy"), c.code, c.phase+": ")
	}
	s.relay.heal()
	s.binlogBackup(0, "stormy")
	s.archiveIsExact(0)
}

func TestPurgeGuards(t *testing.T) {
	s := newScene(t, 2, noStorage...)
	s.step("an agent that never had a storage purges", func(s *scene) {
		s.note(0)
		s.must(s.dbs[1].WaitCaughtUp(s.Context(), s.dbs[0]))
		s.purgeAll(1)
	})
	s.step("a file without a backup stays", func(s *scene) {
		s.binlogBackup(0, "first")
		s.backupFails(1, s.request("first"), codes.InvalidArgument, s.dbs[0].Addr())
		s.must(s.agents[0].Restart(s.Context()))
		s.purgeKeeps(0, s.note(0), "no backup has the file")
	})
	s.step("a lagging replica keeps a file", func(s *scene) {
		s.must(s.dbs[1].WaitCaughtUp(s.Context(), s.dbs[0]))
		lock, err := s.dbs[1].DB().BeginTx(s.Context(), nil)
		s.must(err)
		_, err = lock.Exec("SELECT * FROM app.notes FOR UPDATE")
		s.must(err)
		file := s.note(0)
		s.binlogBackup(0, "second")
		s.purgeKeeps(0, file, "still needs")
		s.must(lock.Rollback())
		s.purgeAll(0)
	})
	s.step("the retention keeps a file", func(s *scene) {
		s.must(s.agents[0].Restart(s.Context(), "--binlog-retention=1h"))
		file := s.note(0)
		s.binlogBackup(0, "third")
		s.purgeKeeps(0, file, "retention")
	})
	s.step("a purge repairs a damaged object", func(s *scene) {
		segments := s.segmentsOf(0)
		last := segments[len(segments)-1]
		object := filepath.Join(s.bucketDir, group, "binlog", last.Log, fmt.Sprintf("%012d-%012d.zst", last.From, last.To))
		data, err := os.ReadFile(object)
		s.must(err)
		s.must(os.WriteFile(object, flipped(data), 0o600))
		s.must(s.agents[0].Restart(s.Context(), s.storageFlags("backup-")...))
		s.purgeAll(0)
		s.archiveIsExact(0)
	})
	s.step("a dead replica keeps a file", func(s *scene) {
		file := s.note(0)
		s.must(s.dbs[1].Kill())
		s.await(func() error {
			text := s.zeroctl("status").Stdout
			return expect(strings.Count(text, " live, ") == 1, "%s", text)
		})
		s.purgeKeeps(0, file, s.dbs[1].Addr()+" is unknown")
	})
}
