package full

import (
	"bytes"
	"context"
	"errors"
	"io"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/zerokeeper/zero/agent/backup"
	"github.com/zerokeeper/zero/agent/backup/history"
	"github.com/zerokeeper/zero/agent/backup/store"
	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/jepsen/testkit"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func newArchive(t *testing.T) backup.Archive {
	storage, err := store.Open(store.Config{Location: t.TempDir()})
	must(t, err)
	return backup.Archive{Store: storage, Group: "a/b"}
}

func put(t *testing.T, a backup.Archive, m Manifest, data []byte) Manifest {
	m.Size = int64(len(data))
	must(t, noteUnfinished(t.Context(), a, m.ID))
	must(t, m.write(t.Context(), a, func(w io.Writer) error {
		_, err := w.Write(data)
		return err
	}))
	must(t, store.PutJSON(t.Context(), a.Store, manifestKey(a, m.ID), m))
	return m
}

func day(n int) time.Time { return time.Date(2020, 1, n, 0, 0, 0, 0, time.UTC) }

func TestParts(t *testing.T) {
	a, data := newArchive(t), testkit.RandomBytes(t.Name(), 2*partSize)
	m := put(t, a, Manifest{ID: "x"}, data)
	must(t, m.Read(t.Context(), a, func(r io.Reader) error {
		got, err := io.ReadAll(r)
		if !bytes.Equal(got, data) || m.Parts != 3 {
			t.Errorf("read %d bytes from %+v", len(got), m)
		}
		return err
	}))
	for name, change := range map[string]func(*Manifest){
		"truncated": func(m *Manifest) { m.Parts-- },
		"missing":   func(m *Manifest) { m.Parts++ },
		"short":     func(m *Manifest) { m.Size++ },
		"long":      func(m *Manifest) { m.Size-- },
		"other":     func(m *Manifest) { m.SHA256 = "" },
	} {
		bad := m
		change(&bad)
		if err := bad.Verify(t.Context(), a); !history.Damaged(err) {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestExpire(t *testing.T) {
	a, ctx := newArchive(t), t.Context()
	for i, state := range []string{"0-1-1", "0-1-2", "0-1-9", "0-1-3,0-2-4"} { // the third is on a lost branch
		gtid := state[strings.LastIndex(state, ",")+1:]
		put(t, a, Manifest{ID: gtid, GTID: gtid, Provenance: mysql.Provenance{State: state}, Ended: day(1 + i)}, []byte("data"))
	}
	keeps := func(cutoff time.Time, wantErr error, want int) {
		t.Helper()
		err := expire(ctx, a, cutoff)
		backups, _, _ := list(ctx, a)
		parts, _ := a.Store.List(ctx, key(a, "parts"))
		if !errors.Is(err, wantErr) || len(backups) != want || len(parts) != want {
			t.Fatalf("%v: %v, %v", err, backups, parts)
		}
	}
	keeps(day(9), history.ErrBranches, 4)
	must(t, history.Mark{ServerID: 2, State: "0-1-3,0-2-4", Time: day(5)}.Put(ctx, a))
	keeps(day(1), nil, 4)
	keeps(day(3), nil, 3)
	must(t, a.Store.Put(ctx, partKey(a, "0-2-4", 0), strings.NewReader("rot")))
	keeps(day(9), store.ErrCorrupt, 3)
}

func TestExpiredSegments(t *testing.T) {
	segments := []backup.Segment{
		{Server: "a", Log: "old", After: "0-1-3"},
		{Server: "a", Log: "archived late", After: "0-1-4", Archived: day(3)},
		{Server: "a", Log: "partly needed", After: "0-1-5"}, {Server: "a", Log: "partly needed", After: "0-1-6"},
		{Server: "a", Log: "needed", After: "0-1-9"},
		{Server: "b", Log: "newest", After: "0-1-1"},
	}
	if got := expired(segments, []Manifest{{GTID: "0-1-8"}, {GTID: "0-1-5"}}, day(2)); !slices.Equal(got, segments[:1]) {
		t.Errorf("%+v", got)
	}
}

func TestSweep(t *testing.T) {
	a, ctx := newArchive(t), t.Context()
	whole := put(t, a, Manifest{ID: "x1"}, []byte("data"))
	killed := put(t, a, Manifest{ID: "x"}, []byte("data"))
	must(t, a.Store.Delete(ctx, manifestKey(a, killed.ID)))
	must(t, sweep(ctx, a, time.Now().Add(-time.Hour)))
	must(t, killed.Verify(ctx, a))
	must(t, sweep(ctx, a, time.Now().Add(time.Hour)))
	must(t, whole.Verify(ctx, a))
	if left, _ := a.Store.List(ctx, ""); len(left) != 2 {
		t.Errorf("left: %v", left)
	}
}

func TestSlot(t *testing.T) {
	cfg := Config{Every: 24 * time.Hour, Offset: 3 * time.Hour}
	if got := cfg.slot(day(2).In(time.FixedZone("", 9*3600))); !got.Equal(day(1).Add(cfg.Offset)) {
		t.Error(got)
	}
	if got := (Config{Every: 7 * cfg.Every}).slot(day(2)); got.Weekday() != time.Monday {
		t.Error(got)
	}
}

func TestStart(t *testing.T) {
	for _, bad := range []Config{{Every: -1}, {Offset: 1}, {Every: time.Hour, Offset: time.Hour}, {Retention: -1}} {
		if _, err := New(bad); err == nil {
			t.Errorf("accepted %+v", bad)
		}
	}
	b, err := New(Config{Dir: t.TempDir()})
	must(t, err)
	must(t, errors.Join(b.Start("one"), b.Start("one")))
	if err := b.Start("two"); !errors.Is(err, ErrBusy) {
		t.Error(err)
	}
}

func TestStallGivesWayOnlyUnderLocks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, w := io.Pipe()
		defer r.Close()
		m := &meter{to: w}
		go m.Write([]byte("x"))
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		must(t, m.watch(ctx, func(int64) {}))
		m.Hurry()
		if err := m.watch(t.Context(), func(int64) {}); err != errStalled {
			t.Error(err)
		}
	})
}

// A rotation by a session under SET timestamp gives a file a wild name, which sorts last.
func TestWildFileNameIsNotNewest(t *testing.T) {
	segments := []backup.Segment{
		{Server: "a", Log: "2020", After: "0-1-4", Archived: day(2)},
		{Server: "a", Log: "2037", After: "0-1-3", Archived: day(1)},
	}
	if got := expired(segments, []Manifest{{GTID: "0-1-8"}}, day(9)); !slices.Equal(got, segments[1:]) {
		t.Errorf("%+v", got)
	}
}
