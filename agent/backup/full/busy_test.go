package full_test

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"net/http/httptest"
	"os"
	"runtime/debug"
	"strings"
	"testing"
	"time"

	"github.com/zerokeeper/zero/agent/backup"
	"github.com/zerokeeper/zero/agent/backup/full"
	"github.com/zerokeeper/zero/agent/backup/restore"
	"github.com/zerokeeper/zero/agent/backup/search"
	"github.com/zerokeeper/zero/agent/backup/store"
	"github.com/zerokeeper/zero/agent/mariabackup"
	"github.com/zerokeeper/zero/jepsen/testkit"
)

const hour, day = 3600, 24 * 3600

// site runs the readers of a busy archive, and checks their answers.
type site struct {
	testing.TB
	*busyStore
	archive backup.Archive
}

// newSite begins with an archive that has no index, and lets an audit build one.
func newSite(t testing.TB, storage *busyStore) site {
	s := site{t, storage, backup.Archive{Store: storage, Group: "g"}}
	s.audit("")
	return s
}

func (s site) must(err error) {
	s.Helper()
	if err != nil {
		s.Fatal(err)
	}
}

func (s site) audit(want string) {
	s.Helper()
	if gap, err := full.AuditOnce(s.Context(), s.archive, 0, s.must); err != nil || !strings.Contains(gap, want) || want == "" && gap != "" {
		s.Fatalf("the audit finds %q, want %q: %v", gap, want, err)
	}
}

func (s site) survey() {
	s.Helper()
	got, err := restore.List(s.Context(), s.archive)
	if n := len(s.logs) * fileSegments; err != nil || len(got.Problems) > 0 || got.Segments != n || got.Stored != int64(n)*partBytes ||
		got.Backups[0].ToGTID != got.Primary.State {
		s.Fatalf("%+v, %v", got, err)
	}
}

// plan does what an agent does for a rewind to a second. base is the second of the backup before that.
func (s site) plan(base, to int) error {
	s.Helper()
	report, _, err := restore.Request{Archive: s.archive, Target: restore.Target{Time: second(to)}}.Preview(s.Context(), s.TempDir())
	if errors.Is(err, mariabackup.ErrMissing) {
		testkit.Missing(s.TB, "MariaDB's backup programs", err)
	} else if err != nil {
		return err
	}
	if report.Position != s.state(to-1) || report.Transactions != int64(to-1-base) || !report.LastTime.Equal(second(to-1)) {
		s.Fatalf("%+v", report)
	}
	return restore.ReachesSet(s.Context(), s.archive, nil)
}

func (s site) find(since int) {
	s.Helper()
	found, err := search.Find(s.Context(), s.archive, search.Query{Since: second(since), Until: second(since + 300), Limit: 1})
	if err != nil || found.Searched != 300 || len(found.Problems) > 0 {
		s.Fatalf("%+v, %v", found, err)
	}
}

// cost counts requests. The gets include the downloads of segments.
type cost struct{ pages, gets, downloads, deletes int64 }

func (s site) costOf(work func()) cost {
	take := func() cost { return cost{s.pages.Swap(0), s.gets.Swap(0), s.downloads.Swap(0), s.deletes.Swap(0)} }
	take()
	work()
	return take()
}

func (s site) costs(what string, most cost, work func()) {
	s.Helper()
	if got := s.costOf(work); got.pages > most.pages || got.gets > most.gets || got.downloads > most.downloads || got.deletes > most.deletes {
		s.Errorf("%s costs %+v, want at most %+v", what, got, most)
	}
}

// The first hours of this archive lie beyond the objects that every reader compares with the index.
func TestBusyArchive(t *testing.T) {
	t.Parallel()
	s := newSite(t, newBusyStore(false, day+hour, 2*day, 2500))
	s.costs("a list", cost{pages: 60, gets: 8}, s.survey)
	s.costs("an audit", cost{pages: 70, gets: 8}, func() { s.audit("") })
	s.costs("a plan", cost{pages: 135, gets: 55, downloads: 7, deletes: 1}, func() { s.must(s.plan(100, day)) })
	s.costs("a search", cost{pages: 55, gets: 95, downloads: 24}, func() { s.find(hour) })

	// All three copies of a moment lose their data, and the index does not know.
	for _, log := range s.logs[30:33] {
		s.deleted[log+segmentNames[11]] = true
	}
	if err := s.plan(100, day); !errors.Is(err, restore.ErrNotReached) {
		t.Errorf("a plan across the loss: %v", err)
	}
	s.audit(fmt.Sprintf("gap after %q", s.state(fileStart(1, 10)+5*segmentSpan)))
	if got, err := restore.List(t.Context(), s.archive); err != nil || !strings.Contains(fmt.Sprint(got.Problems), "3 segments have only their manifests") {
		t.Errorf("a list after that audit: %q, %v", got.Problems, err)
	}

	// An agent that knows no index appends to an old file, which must then stay.
	grown, at := s.logs[60], 4*hour
	s.must(store.PutJSON(t.Context(), s, fmt.Sprintf("%s/%012d-%012d.json", grown, fileSpan*rate, fileSpan*rate+1), backup.Segment{
		Log: grown[len("g/binlog/"):], From: fileSpan * rate, To: fileSpan*rate + 1, Before: s.state(at), After: s.state(at + 1), FirstGTID: s.state(at + 1),
		Server: "db3:3306",
	}))
	part := encoder.EncodeAll([]byte("x"), nil)
	s.written["g/parts/c/00000000"] = part
	s.must(store.PutJSON(t.Context(), s, "g/full/c.json", full.Manifest{ID: "c", GTID: s.state(at), Ended: second(at), Parts: 1, Size: 1,
		Stored: int64(len(part)), SHA256: fmt.Sprintf("%x", sha256.Sum256(part))}))
	s.costs("an expiry", cost{pages: 170, gets: 140, deletes: 190}, func() { s.must(full.Expire(t.Context(), s.archive, second(day))) })
	left := s.keys("g/binlog/", true)
	if left[0] != grown+"/" || left[2] != s.logs[at/fileSpan*3]+"/" || len(s.keys("g/parts/b00000100/", false)) > 0 {
		t.Errorf("the expiry leaves %q", left[:5])
	}
}

// BenchmarkBusyArchive reads 14 busy days, with a full backup of 1 TB on each, through the S3 client. Time and memory include
// the bucket, which is in the same process. MySQL's plan needs mysqld 8.4 on the PATH.
func BenchmarkBusyArchive(b *testing.B) {
	for _, flavor := range []string{"mariadb", "mysql"} {
		b.Run(flavor, func(b *testing.B) {
			s := newSite(b, newBusyStore(flavor == "mysql", 14*day, day, 250_000))
			server := httptest.NewServer(s.busyStore)
			defer server.Close()
			bucket, err := store.Open(store.Config{Location: "s3://busy", Endpoint: server.URL, AccessKeyID: "test", SecretAccessKey: "test"})
			s.must(err)
			defer bucket.Close()
			s.archive.Store = bucket
			s.measure("list", s.survey)
			s.measure("audit", func() { s.audit("") })
			s.measure("find", func() { s.find(14*day - hour) })
			s.measure("plan", func() { s.must(s.plan(13*day+100, 14*day-hour)) })
		})
	}
}

func (s site) measure(what string, work func()) {
	debug.FreeOSMemory()
	s.must(os.WriteFile("/proc/self/clear_refs", []byte("5"), 0)) // resets VmHWM
	began := time.Now()
	requests := s.costOf(work)
	status, err := os.ReadFile("/proc/self/status")
	s.must(err)
	_, peak, _ := strings.Cut(string(status), "VmHWM:")
	s.Logf("%s: %.1f s, %s KiB, %+v", what, time.Since(began).Seconds(), strings.Fields(peak)[0], requests)
}
