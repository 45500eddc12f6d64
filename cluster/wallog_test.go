package cluster

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"testing"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
	"github.com/hashicorp/raft-wal/types"
)

const testSegment = 64 << 10 // bytes

// walAt opens the WAL in dir, or makes one. It is closed by the caller.
func walAt(dir string) (*walLog, func() error, error) {
	bolt, err := openBolt(dir)
	if err != nil {
		return nil, nil, err
	}
	s, found, err := openSealed(bolt)
	if err == nil && !found {
		err = newWal(dir, s)
	}
	if err != nil {
		return nil, nil, errors.Join(err, bolt.Close())
	}
	w, err := openWal(dir, s, walFiles{size: testSegment, room: func() bool { return false }}, hclog.NewNullLogger())
	if err != nil {
		return nil, nil, errors.Join(err, bolt.Close())
	}
	return w, func() error { return errors.Join(w.close(), bolt.Close()) }, nil
}

func mustWal(t *testing.T, dir string) (*walLog, func() error) {
	t.Helper()
	w, done, err := walAt(dir)
	if err != nil {
		t.Fatal(err)
	}
	return w, done
}

// lastSegment is the file that is written.
func lastSegment(t *testing.T, dir string) string {
	t.Helper()
	all, err := filepath.Glob(filepath.Join(dir, walDir, "*.wal"))
	if err != nil || len(all) == 0 {
		t.Fatal("no segment", err)
	}
	return slices.Max(all)
}

func rewriteFile(t *testing.T, path string, edit func([]byte) []byte) {
	t.Helper()
	data, err := os.ReadFile(path)
	if err == nil {
		err = os.WriteFile(path, edit(data), 0o600)
	}
	if err != nil {
		t.Fatal(err)
	}
}

func TestWalLog(t *testing.T) {
	dir := t.TempDir()
	w, done := mustWal(t, dir)
	wantRange := func(first, last uint64) {
		t.Helper()
		for range 2 { // as it is, and as another start finds it
			f, _ := w.FirstIndex()
			l, _ := w.LastIndex()
			if f != first || l != last {
				t.Errorf("entries %d to %d, want %d to %d", f, l, first, last)
			}
			for i := first; i <= last && i > 0; i++ {
				var e raft.Log
				if err := w.GetLog(i, &e); err != nil || string(e.Data) != fmt.Sprint("entry ", i) || e.Extensions != nil {
					t.Errorf("entry %d: %v, %q, extensions %q", i, err, e.Data, e.Extensions)
				}
			}
			if err := w.GetLog(last+1, new(raft.Log)); !errors.Is(err, raft.ErrLogNotFound) {
				t.Errorf("entry %d: %v", last+1, err)
			}
			if err := done(); err != nil {
				t.Fatal(err)
			}
			w, done = mustWal(t, dir)
		}
	}
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	wantRange(0, 0)
	must(w.claim("m1"))
	must(w.SetUint64([]byte("CurrentTerm"), 3))
	must(w.StoreLogs(entries(1, 9, 3)))
	wantRange(1, 9)
	must(w.DeleteRange(8, 9)) // a conflict
	wantRange(1, 7)
	must(w.DeleteRange(1, 4)) // a compaction
	wantRange(5, 7)
	must(w.StoreLogs(entries(8, 8, 4)))
	wantRange(5, 8)
	must(w.StoreLogs(entries(100, 102, 4))) // after a snapshot
	wantRange(100, 102)
	for name, err := range map[string]error{
		"a gap":             w.StoreLogs([]*raft.Log{{Index: 103}, {Index: 105}}),
		"before the first":  w.StoreLogs(entries(50, 51, 4)),
		"one that is there": w.StoreLogs(entries(102, 103, 4)),
		"the middle":        w.DeleteRange(101, 101),
	} {
		if err == nil {
			t.Errorf("%s: no error", name)
		}
	}
	must(w.replace(&raft.Log{Index: 101, Term: 4, Data: []byte("entry 101")}))
	wantRange(100, 102)
	must(w.DeleteRange(1, 200)) // all, of a conflict or not
	wantRange(0, 0)
	if l := w.get(); l.first != 100 || l.last != 99 || l.member != "m1" {
		t.Errorf("manifest %+v", l)
	}
	must(w.StoreLogs(entries(100, 101, 5)))
	wantRange(100, 101)
	if v, err := w.GetUint64([]byte("CurrentTerm")); v != 3 || err != nil {
		t.Errorf("term %d, %v", v, err)
	}
	must(done())
}

// raft-wal drops what is damaged at the end of the log as if its write had been
// cut short. Entries that were acknowledged must not vanish so.
func TestWalLostEnd(t *testing.T) {
	made := t.TempDir()
	w, done := mustWal(t, made)
	for i := uint64(1); i <= 20; i++ {
		if err := w.StoreLogs(entries(i, i, 1)); err != nil {
			t.Fatal(err)
		}
	}
	if err := done(); err != nil {
		t.Fatal(err)
	}
	tail, err := readTail(lastSegment(t, made))
	if err != nil || tail.entries != 20 || tail.rest {
		t.Fatalf("tail %+v, %v", tail, err)
	}
	flipAt := func(back int64) func(*testing.T, string) {
		return func(t *testing.T, dir string) {
			rewriteFile(t, lastSegment(t, dir), func(d []byte) []byte { d[tail.end-back] ^= 4; return d })
		}
	}
	for name, damage := range map[string]func(*testing.T, string){
		"a bit of the last commit": flipAt(3),
		"a bit of the last entry":  flipAt(30),
		"a bit further up":         flipAt(300),
		"the last segment cut": func(t *testing.T, dir string) {
			rewriteFile(t, lastSegment(t, dir), func(d []byte) []byte { return d[:tail.end-1] })
		},
		"the last segment empty": func(t *testing.T, dir string) {
			rewriteFile(t, lastSegment(t, dir), func([]byte) []byte { return nil })
		},
		"the last segment lost": func(t *testing.T, dir string) { _ = os.Remove(lastSegment(t, dir)) },
		"the WAL's directory empty": func(t *testing.T, dir string) {
			_ = os.RemoveAll(filepath.Join(dir, walDir))
			_ = os.Mkdir(filepath.Join(dir, walDir), 0o700)
		},
		"the WAL's directory lost": func(t *testing.T, dir string) { _ = os.RemoveAll(filepath.Join(dir, walDir)) },
		"the mark lost":            func(t *testing.T, dir string) { _ = os.Remove(filepath.Join(dir, markFile)) },
		"a bit of the mark": func(t *testing.T, dir string) {
			rewriteFile(t, filepath.Join(dir, markFile), func(d []byte) []byte { d[15] ^= 1; return d })
		},
		"the mark of another term": func(t *testing.T, dir string) {
			m, err := openMark(dir, false, false)
			if err == nil {
				err = errors.Join(m.set(20, 2), m.file.Close())
			}
			if err != nil {
				t.Fatal(err)
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			dir := filepath.Join(t.TempDir(), "k")
			if err := os.CopyFS(dir, os.DirFS(made)); err != nil {
				t.Fatal(err)
			}
			damage(t, dir)
			for range 2 { // the first refusal fixed nothing
				w, done, err := walAt(dir)
				if err == nil {
					last, _ := w.LastIndex()
					t.Fatalf("opened with entry %d as the last, %v", last, done())
				}
				if !errors.Is(err, ErrDamaged) && !errors.Is(err, ErrWiped) {
					t.Errorf("refused with %v", err)
				}
			}
		})
	}
}

// A process that is killed, or loses its power, at any point of an append or a
// deletion finds a log that has what was acknowledged, and takes more.
func TestWalCrashes(t *testing.T) {
	torn := func(t *testing.T, dir string) { // half of an append that was never acknowledged
		path := lastSegment(t, dir)
		tail, err := readTail(path)
		if err != nil {
			t.Fatal(err)
		}
		rewriteFile(t, path, func(d []byte) []byte {
			copy(d[tail.end:], d[segmentHeader:tail.end-frameHeader]) // good frames without their commit
			return d
		})
	}
	oldMark := func(t *testing.T, dir string) { // as after a power cut
		m, err := openMark(dir, false, false)
		if err == nil {
			err = errors.Join(m.set(4, 1), m.file.Close())
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	for name, crash := range map[string]func(*testing.T, string){
		"half an append": torn,
		"an older mark":  oldMark,
		"both":           func(t *testing.T, dir string) { torn(t, dir); oldMark(t, dir) },
	} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			w, done := mustWal(t, dir)
			if err := errors.Join(w.StoreLogs(entries(1, 9, 1)), done()); err != nil {
				t.Fatal(err)
			}
			for last := uint64(9); last < 12; last++ {
				crash(t, dir)
				w, done = mustWal(t, dir)
				if got, err := w.LastIndex(); got != last || err != nil {
					t.Fatalf("last entry %d, want %d, %v", got, last, err)
				}
				if err := errors.Join(w.StoreLogs(entries(last+1, last+1, 1)), done()); err != nil {
					t.Fatal(err)
				}
			}
		})
	}
}

// raft-wal v0.4.2 refuses every append after a crash between the one that filled a
// segment and its entry in the list.
func TestWalCrashAfterSeal(t *testing.T) {
	dir := t.TempDir()
	w, done := mustWal(t, dir)
	before := w.sealed.get().segments
	big := &raft.Log{Index: 1, Term: 1, Data: make([]byte, testSegment)}
	if err := errors.Join(w.StoreLog(big), w.StoreLogs(entries(2, 3, 1)), w.DeleteRange(2, 3), done()); err != nil {
		t.Fatal(err)
	}
	bolt := boltAt(t, dir)
	s := mustSeal(t, bolt)
	if err := errors.Join(s.setSegments(before), bolt.Close(), os.Remove(lastSegment(t, dir))); err != nil {
		t.Fatal(err)
	}
	for last := uint64(1); last < 4; last++ {
		w, done = mustWal(t, dir)
		var e raft.Log
		if got, _ := w.LastIndex(); got != last {
			t.Fatalf("last entry %d, want %d", got, last)
		}
		if err := errors.Join(w.GetLog(1, &e), w.StoreLogs(entries(last+1, last+1, 1)), done()); err != nil || len(e.Data) != testSegment {
			t.Fatalf("%d bytes, %v", len(e.Data), err)
		}
	}
}

// An error of raft-wal's own goroutine is what the next append says.
func TestWalListFails(t *testing.T) {
	w, done := mustWal(t, t.TempDir())
	broken := errors.New("input/output error")
	w.sealed.inner = failingStore{w.sealed.inner, broken}
	if err := w.StoreLog(&raft.Log{Index: 1, Term: 1, Data: make([]byte, testSegment)}); err != nil {
		t.Fatal(err)
	}
	if err := w.StoreLogs(entries(2, 2, 1)); !errors.Is(err, broken) {
		t.Errorf("the next append ended with %v", err)
	}
	if err := done(); err != nil {
		t.Fatal(err)
	}
}

type failingStore struct {
	logStore
	err error
}

func (f failingStore) StoreLogs([]*raft.Log) error { return f.err }

// FuzzWalTail: what is read of a segment lies in it, and what was repaired is read
// the same again.
func FuzzWalTail(f *testing.F) {
	dir := f.TempDir()
	w, done, err := walAt(dir)
	if err != nil {
		f.Fatal(err)
	}
	if err := errors.Join(w.StoreLogs(entries(1, 3, 1)), w.StoreLogs(entries(4, 4, 1)), done()); err != nil {
		f.Fatal(err)
	}
	all, err := filepath.Glob(filepath.Join(dir, walDir, "*.wal"))
	if err != nil {
		f.Fatal(err)
	}
	good, err := os.ReadFile(all[0])
	if err != nil {
		f.Fatal(err)
	}
	f.Add(good[:512])
	f.Add(good[:100])
	f.Add([]byte{})
	f.Fuzz(func(t *testing.T, data []byte) {
		tail := parseTail(data)
		if tail.end < 0 || tail.end > int64(len(data)) || tail.index > uint64(tail.end) || tail.entries > uint64(len(data)) {
			t.Fatalf("%+v of %d bytes", tail, len(data))
		}
		clear(data[tail.end:])
		again := parseTail(data)
		tail.rest = false
		if !reflect.DeepEqual(again, tail) {
			t.Errorf("%+v became %+v", tail, again)
		}
	})
}

func TestEnds(t *testing.T) {
	for list, want := range map[string]string{
		`{}`: "1 0 true",
		`{"Segments":[{"BaseIndex":1,"MinIndex":1}]}`: "1 3 true",
		`{"Segments":[{"BaseIndex":1,"MinIndex":2,"MaxIndex":9,"SealTime":"2026-01-01T00:00:00Z"},{"BaseIndex":10,"MinIndex":10}]}`: "2 12 true",
		`{"Segments":[{"BaseIndex":1,"MinIndex":2,"MaxIndex":9,"SealTime":"2026-01-01T00:00:00Z"},{"BaseIndex":11,"MinIndex":11}]}`: "0 0 false",
		`{"Segments":[{"BaseIndex":1,"MinIndex":2},{"BaseIndex":10,"MinIndex":10}]}`:                                                "0 0 false",
		`{"Segments":[{"BaseIndex":1,"MinIndex":2,"MaxIndex":9,"SealTime":"2026-01-01T00:00:00Z"}]}`:                                "0 0 false",
	} {
		var state types.PersistentState
		if err := json.Unmarshal([]byte(list), &state); err != nil {
			t.Fatal(err)
		}
		first, last, err := ends(state, walTail{entries: 3})
		if got := fmt.Sprint(first, last, err == nil); got != want {
			t.Errorf("%s: %s, want %s", list, got, want)
		}
	}
}
