package restore

import (
	"slices"
	"testing"
	"time"

	"github.com/zerokeeper/zero/agent/backup/search"
)

// reset is RESET BINARY LOGS AND GTIDS. The server then applies only what it is given.
func (n *node) reset(applies log) {
	n.rebuild(nil)
	n.follow(applies)
}

// cloned returns pair with a third server as the primary. Only the first two servers' logs have the five transactions.
func cloned(t *testing.T) (w *world, a, b, c *node) {
	w, a, b = pair(t)
	c = w.node(3)
	c.rebuild(a.has)
	c.confirm()
	return w, a, b, c
}

func (w *world) sound(transactions int) {
	w.Helper()
	if s, err := List(w.Context(), w.archive); err != nil || len(s.Problems) > 0 || s.Backups[0].Lost {
		w.Errorf("%+v, %v", s, err)
	}
	if found, err := search.Find(w.Context(), w.archive, search.Query{Limit: 1}); err != nil || found.Searched != int64(transactions) || len(found.Problems) > 0 {
		w.Errorf("%+v, %v", found, err)
	}
}

// The reset replica's log goes on longer than every log with the early transactions.
func TestResetReplicaOutvotesNobody(t *testing.T) {
	for _, before := range []int{0, 2} { // without any, the replica's numbers have no hole
		w, _, b, c := cloned(t)
		c.commit(before + 3)
		b.reset(c.has[5+before:])
		b.ship()
		c.ship()
		c.confirm()
		w.gives(Target{}, c.has[2:])
		w.gives(w.upTo(c.has[6+before].ID()), c.has[2:6+before])
		w.sound(len(c.has))
	}
}

func TestResetReplicaCrossesNoGap(t *testing.T) {
	for _, writerLog := range []bool{true, false} {
		for _, purged := range []int{0, 5} { // the operator has set gtid_purged too low
			w, a, b := pair(t)
			a.commit(1)
			w.lose(a.ship(), ".zst", ".json")
			a.commit(3)
			b.rebuild(a.has[:purged])
			b.follow(a.has[6:])
			b.ship()
			if writerLog {
				a.ship()
			}
			a.confirm()
			w.denies(Target{Time: a.has[8].Time.Truncate(time.Second)}, ErrNotReached, "after a gap")
			w.denies(Target{}, ErrNotReached, "after a gap")
			w.gives(w.to(a.has[:5].set().String()), a.has[2:5])
		}
	}
}

func TestBackupOfAResetReplica(t *testing.T) {
	w, a, b := pair(t)
	a.commit(3)
	b.reset(a.has[5:])
	b.ship()
	b.save("b")
	a.ship()
	a.confirm()
	w.denies(Target{Backup: "b"}, ErrNoBackup, "")
	w.gives(Target{}, a.has[2:])
}

// The operator mends the set with gtid_purged. The manifests of the open file still have the hole.
func TestResetReplicaBecomesThePrimary(t *testing.T) {
	w, a, b := pair(t)
	b.reset(nil)
	a.commit(2)
	own := a.ship()
	b.follow(a.has[5:])
	b.ship()
	b.commit(2)
	b.ship()
	whole := *b
	whole.has, whole.copied = slices.Concat(a.has[:5], b.has), 5
	whole.confirm()
	w.gives(Target{}, whole.has[2:])
	w.gives(w.upTo(whole.has[8].ID()), whole.has[2:8])
	w.lose(own, ".zst")
	w.denies(Target{Time: whole.has[8].Time.Truncate(time.Second)}, ErrNotReached, "after a gap")
}

// The old primary goes back, and a write there takes a GTID that the group has.
func TestReplicaReusesASurvivingGTID(t *testing.T) {
	for _, image := range []int{0, 3} {
		for _, writes := range []int{0, 1} {
			w, a, _, c := cloned(t)
			c.commit(writes)
			c.ship()
			w.now = w.now.Add(time.Hour)
			a.rebuild(c.has[:image])
			a.commit(1)
			a.ship()
			c.confirm()
			w.gives(Target{}, c.has[2:])
			w.sound(len(c.has))
		}
	}
}

// The primary was cloned after the write, so the other replica's log decides.
func TestReusedGTIDBeforeAClone(t *testing.T) {
	w, a, b := pair(t)
	b.commit(1)
	b.ship()
	w.now = w.now.Add(time.Hour)
	a.reset(nil)
	a.commit(1)
	a.ship()
	b.commit(1)
	b.ship()
	c := w.node(3)
	c.rebuild(b.has)
	c.confirm()
	w.gives(Target{}, c.has[2:])
}

// A lagging replica commits a FLUSH. The primary has adopted that GTID, and not yet archived the adoption.
func TestLaggingReplicaWritesAnAdoptedGTID(t *testing.T) {
	for _, catchesUp := range []bool{false, true} {
		w, a, b := pair(t)
		c := w.node(3)
		a.commit(2)
		a.ship()
		a.save("b")
		c.follow(a.has)
		c.ship()
		w.now = w.now.Add(time.Hour)
		b.commit(1)
		b.ship()
		if catchesUp {
			b.follow(a.has)
			b.ship()
		}
		a.commitAs(b.uuid, 1)
		a.confirm()
		if s, err := List(t.Context(), w.archive); err != nil || s.Backups[0].Lost || s.Backups[1].Lost {
			t.Errorf("%+v, %v", s, err)
		}
	}
}

func TestParallelAppliersFillAGap(t *testing.T) {
	w, a, b := pair(t)
	a.commit(4)
	w.lose(a.ship(), ".zst")
	for _, i := range []int{6, 5, 8, 7} {
		b.follow(a.has[i : i+1])
		b.ship()
	}
	a.confirm()
	w.gives(Target{}, b.has[2:])
}

func TestResetMasterOnAReplica(t *testing.T) {
	w, l := begin(t)
	w.segment(1, l, 0)
	l = w.write(l, 2, 5)
	w.segment(2, l, 10)
	w.segment(3, l[12:], 0)
	w.mark(2, l)
	w.replays(Target{}, "a", l[2:])
}

func TestResetMasterCrossesNoGap(t *testing.T) {
	w := newWorld(t)
	w.backup("empty", nil)
	l := w.write(nil, 1, 9)
	w.segment(2, l[5:], 0)
	w.segment(1, l[:8], 6)
	w.mark(1, l)
	w.refuses(Target{}, ErrNotReached, "after a gap")
	w.segment(1, l[:5], 0)
	w.replays(Target{}, "empty", l)
}

// The old primary goes back, and a write there takes a GTID that the group has.
func TestMariaDBReplicaReusesASurvivingGTID(t *testing.T) {
	for _, image := range []int{0, 6} {
		w, l := begin(t)
		w.segment(1, l, 0)
		l = w.write(l, 2, 2)
		w.segment(2, l, 0)
		w.segment(1, w.write(l[:image], 1, 1), image)
		w.mark(2, l)
		w.replays(Target{}, "a", l[2:])

		// It is rebuilt, and becomes the primary again.
		l = w.write(l, 2, 1)
		w.segment(2, l, 12)
		l = w.write(l, 1, 2)
		w.segment(1, l, 13)
		w.mark(1, l)
		w.replays(Target{}, "a", l[2:])
	}
}
