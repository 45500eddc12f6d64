package restore

import (
	"testing"

	"github.com/zerokeeper/zero/agent/backup/history"
)

// After the mark, the source changes its writer, and a replica archives before the standby's primary does.
func TestAStandbyIsRestoredBeyondItsMark(t *testing.T) {
	w := newWorld(t)
	replaced := w.write(nil, 11, 20)
	w.segment(11, replaced, 0)
	w.backup("replaced", replaced)
	l := w.write(nil, 1, 2)
	w.backup("a", l)
	w.must(history.Mark{ServerID: 11, State: l.state(), Time: w.tick(), Follows: true}.Put(t.Context(), w.archive))
	l = w.write(w.write(l, 1, 2), 2, 2)
	w.segment(12, l, 2)
	w.replays(Target{}, "a", l[2:])

	w.segment(12, w.write(l, 12, 1), len(l))
	w.refuses(Target{}, history.ErrBranches, "or 0-12-7")
}

func TestAStandbyIsRestoredBeyondItsMarkOnMySQL(t *testing.T) {
	w := newWorld(t)
	first, second, replica := w.node(1), w.node(2), w.node(12)
	first.commit(2)
	replica.rebuild(first.has)
	replica.save("a")
	w.must(history.Mark{ServerID: 11, ServerUUID: uuidOf(11), State: first.has.set().String(), Time: w.tick(), Follows: true}.Put(t.Context(), w.archive))
	first.commit(2)
	second.follow(first.has)
	second.commit(2)
	replica.follow(second.has)
	replica.ship()
	if _, got, err := w.replayed(Target{}); err != nil || !got.set().Equal(second.has[2:].set()) {
		t.Fatalf("the restore takes %s: %v", got.set(), err)
	}

	replica.commit(1)
	replica.ship()
	w.denies(Target{}, history.ErrBranches, "")
}
