package restore

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/zerokeeper/zero/agent/backup/history"
)

// TestPathExampleOnMySQL is the example in the comment of history.mysqlPath.
func TestPathExampleOnMySQL(t *testing.T) {
	w, a, b := pair(t)
	takes := func(gtids string, want log) {
		t.Helper()
		w.gives(Target{}, want) // compares the times too, which tell the two A:6 apart
		var ids []string
		for _, tx := range want {
			ids = append(ids, tx.ID())
		}
		if got := strings.NewReplacer(a.uuid, "A", b.uuid, "B").Replace(strings.Join(ids, " ")); got != gtids {
			t.Fatalf("the restore takes %s, want %s", got, gtids)
		}
	}
	a.commit(2)
	a.ship()
	a.save("stale")
	b.commit(2)
	b.ship()
	w.denies(Target{}, history.ErrBranches, "")
	b.confirm()
	takes("A:3 A:4 A:5 B:1 B:2", b.has[2:])

	a.rebuild(b.has)
	a.commit(3)
	b.follow(a.has)
	own, copied := a.ship(), b.ship()
	a.confirm()
	const all = "A:3 A:4 A:5 B:1 B:2 A:6 A:7 A:8"
	takes(all, a.has[2:])
	w.denies(Target{Backup: "stale"}, ErrNoBackup, "")

	w.lose(own, ".zst", ".json")
	takes(all, a.has[2:])
	w.lose(copied, ".zst", ".json")
	for _, a.began = range []time.Time{a.began, {}} { // without the time of the primary's oldest file, B's log is the proof
		a.confirm()
		takes("A:3 A:4 A:5 B:1 B:2", a.has[2:7])
		w.denies(w.to(a.has.set().String()), ErrNotReached, "")
	}
}

// TestWalkExample is the example in the comment of history.route.
func TestWalkExample(t *testing.T) {
	w := newWorld(t)
	shared := w.write(nil, 1, 2)
	w.backup("a", shared)
	shared = w.write(shared, 1, 3)
	w.mark(1, shared)
	first := w.segment(1, w.write(shared, 1, 2), 0)
	survived := w.write(shared, 2, 3)
	second := w.segment(2, survived, 0)
	w.refuses(Target{}, history.ErrBranches, "0-1-7 or 0-2-8")
	w.mark(2, survived)

	restores := func(fromReplica bool) {
		t.Helper()
		w.replays(Target{}, "a", survived[2:])
		tree, err := history.Load(t.Context(), w.archive, nil, time.Time{})
		w.must(err)
		file, err := os.Create(filepath.Join(t.TempDir(), relayLog))
		w.must(err)
		defer file.Close()
		walk, err := tree.Line(shared.position()).Copy(t.Context(), file, shared[:2].position(), time.Time{})
		if err != nil || walk.Position.String() != "0-1-5" || walk.Secondhand != fromReplica {
			t.Fatalf("%+v, %v; want 0-1-5 from a replica's log: %v", walk, err, fromReplica)
		}
	}
	restores(false)
	w.lose(first, ".zst", ".json")
	restores(true)
	w.lose(second, ".zst", ".json")
	w.segment(2, survived, len(shared))
	w.refuses(Target{}, ErrNotReached, `after a gap it goes on to "0-2-8"`)
}
