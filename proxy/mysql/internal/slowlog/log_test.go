package slowlog

import (
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"
)

var sample = Entry{
	End: time.Date(2026, 12, 27, 7, 47, 32, 0, time.UTC), Took: 2 * time.Second, Waited: time.Second / 2, User: "app", Host: "10.0.0.5",
	Database: "shop", Connection: 7, Group: "orders", Server: "10.0.0.21:3306", Rows: 1, Digest: "3f9a", Text: "select sleep(?)",
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func start(t *testing.T, path string, maxSize int64, write func(*os.File, []byte) (int, error)) *Log {
	l, err := open(path, maxSize, hclog.NewNullLogger(), write)
	must(t, err)
	t.Cleanup(func() { l.Close(); <-l.done })
	return l
}

// add adds the sample, and waits until it is written or dropped.
func add(t *testing.T, l *Log) {
	t.Helper()
	handled := func() uint64 { written, dropped := l.Counts(); return written + dropped }
	before := handled()
	l.Add(sample)
	for deadline := time.Now().Add(time.Minute); handled() == before; time.Sleep(time.Millisecond) {
		if time.Now().After(deadline) {
			t.Fatal("the entry is neither written nor dropped")
		}
	}
}

func holds(t *testing.T, path string, entries int) {
	t.Helper()
	got, err := os.ReadFile(path)
	must(t, err)
	if string(got) != strings.Repeat(string(sample.appendTo(nil)), entries) {
		t.Fatalf("%s should hold %d entries:\n%s", filepath.Base(path), entries, got)
	}
}

func TestNamesStayInTheirFields(t *testing.T) {
	e := sample
	e.User, e.Database = "a] @ b\n# Time: 1", "x`;\nDROP TABLE t; Query_time: 9\xff"
	got := string(e.appendTo(nil))
	if strings.Count(got, "\n") != strings.Count(string(sample.appendTo(nil)), "\n") || strings.Count(got, "Query_time: ") != 1 || strings.Count(got, "`") != 2 {
		t.Error(got)
	}
}

func TestRotationByOthers(t *testing.T) {
	path := filepath.Join(t.TempDir(), "slow.log")
	l := start(t, path, 1<<20, (*os.File).Write)
	add(t, l)
	for _, rotate := range []func() error{
		func() error { return os.Rename(path, path+".old") }, func() error { return os.Remove(path) }, func() error { return os.Truncate(path, 0) },
	} {
		must(t, rotate())
		add(t, l)
		holds(t, path, 1)
	}
	holds(t, path+".old", 1)
}

// TestRotationBySize: two processes share the file, and neither loses the other's entries.
func TestRotationBySize(t *testing.T) {
	path, size := filepath.Join(t.TempDir(), "slow.log"), int64(3*len(sample.appendTo(nil)))
	logs := []*Log{start(t, path, size, (*os.File).Write), start(t, path, size, (*os.File).Write)}
	for i := range 8 {
		add(t, logs[i%2])
	}
	holds(t, path+".1", 3)
	holds(t, path, 2)
}

func TestFullDisk(t *testing.T) {
	path := filepath.Join(t.TempDir(), "slow.log")
	var full atomic.Bool
	l := start(t, path, 1<<20, func(f *os.File, b []byte) (int, error) {
		if !full.Load() {
			return f.Write(b)
		}
		n, _ := f.Write(b[:50])
		return n, syscall.ENOSPC
	})
	for _, state := range []bool{false, true, true, false} {
		full.Store(state)
		add(t, l)
	}
	holds(t, path, 2)
	if written, dropped := l.Counts(); written != 2 || dropped != 2 {
		t.Errorf("%d written, %d dropped", written, dropped)
	}
}

// TestHangingDisk: neither Add nor Close waits for the disk.
func TestHangingDisk(t *testing.T) {
	answers := make(chan struct{})
	l := start(t, filepath.Join(t.TempDir(), "slow.log"), 1<<30, func(f *os.File, b []byte) (int, error) {
		<-answers
		return f.Write(b)
	})
	for range 3 * maxQueued {
		l.Add(sample)
	}
	l.Close()
	close(answers)
	<-l.done
	if written, dropped := l.Counts(); written < maxQueued || dropped < maxQueued || written+dropped != 3*maxQueued {
		t.Errorf("%d written, %d dropped", written, dropped)
	}
}

func TestUnusablePath(t *testing.T) {
	if _, err := Open(filepath.Join(t.TempDir(), "missing", "slow.log"), 1, hclog.NewNullLogger()); err == nil || !strings.Contains(err.Error(), "missing") {
		t.Error(err)
	}
}
