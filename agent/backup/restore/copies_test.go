package restore

import (
	"fmt"
	"strings"
	"testing"

	"github.com/zerokeeper/zero/agent/backup/full"
	"github.com/zerokeeper/zero/agent/backup/history"
)

func (w *world) copied(replaced, to fmt.Stringer, state string) {
	w.must(history.SourceCopy{Time: w.tick(), Replaced: replaced.String(), To: to.String()}.Record(w.Context(), w.archive, state))
}

func (w *world) hasProblem(text string) {
	w.Helper()
	if s, err := List(w.Context(), w.archive); err != nil || !strings.Contains(fmt.Sprint(s.Problems), text) {
		w.Fatalf("the problems %q lack %q: %v", s.Problems, text, err)
	}
}

func (w *world) breaksAfter(l log, position fmt.Stringer) {
	w.Helper()
	s, err := List(w.Context(), w.archive)
	w.must(err)
	if len(s.Problems) > 0 || len(s.Breaks) != 1 || s.Breaks[0].ToGTID != position.String() || s.Breaks[0].ToTime.Unix() != l[len(l)-1].Time.Unix() {
		w.Fatalf("problems %q, breaks %+v", s.Problems, s.Breaks)
	}
	if text := w.warnings(Target{}); strings.Contains(text, "copy") {
		w.Fatalf("a restore from the new backup warns: %s", text)
	}
}

// eachCopy runs a story for a standby that has fallen behind, and for a lost site with extra writes. Each run then loses
// another of three segments.
func eachCopy(t *testing.T, story func(w *world, extra int) (segments []string)) {
	for _, extra := range []int{0, 2, 20} {
		for lost := range 3 {
			t.Run(fmt.Sprint(extra, " extra writes, without segment ", lost), func(t *testing.T) {
				w := newWorld(t)
				w.lose(story(w, extra)[lost], ".json", ".zst")
				w.hasProblem("gap after")
			})
		}
	}
}

func TestACopyIsNoGap(t *testing.T) {
	eachCopy(t, func(w *world, extra int) []string {
		writer := uint32(1)
		if extra > 0 {
			writer = 11
		}
		shared := w.write(nil, writer, 2)
		w.backup("a", shared)
		shared = w.write(shared, writer, 4)
		old := w.write(shared, writer, extra)
		keys := []string{w.segment(11, old[:4], 2), w.segment(11, old, 4)}
		base := w.write(shared, 1, 4)
		l := w.write(base, 1, 4)
		w.copied(old.position(), base.position(), base.state())
		keys = append(keys, w.segment(11, l[:12], 10), w.segment(11, l, 12))
		w.mark(11, l)
		w.hasProblem("no full backup has ended since the copy")
		w.backup("b", base)
		dated := shared
		if extra > 0 { // no manifest dates the middle of a segment
			dated = shared[:4]
		}
		w.breaksAfter(dated, shared.position())
		w.replays(Target{}, "b", l[10:])
		w.replays(Target{GTID: shared.position()}, "a", shared[2:])
		w.refuses(Target{Backup: "a"}, ErrNotReached, "a copy of the source")
		w.refuses(Target{Time: l[8].Time}, ErrNotReached, "a copy of the source")
		return keys
	})
}

func TestACopyIsNoGapOnMySQL(t *testing.T) {
	eachCopy(t, func(w *world, extra int) (keys []string) {
		source, standby := w.node(1), w.node(11)
		replicate := func() string {
			source.commit(2)
			standby.follow(source.has)
			return standby.ship()
		}
		replicate()
		standby.save("a")
		keys = append(keys, replicate(), replicate())
		standby.commit(extra)
		standby.ship()
		standby.confirm()
		shared, old := source.has, standby.has
		source.commit(4)
		standby.uuid = uuidOf(12)
		standby.rebuild(source.has)
		w.copied(old.set(), source.has.set(), source.has.set().String())
		standby.save("b")
		keys = append(keys, replicate(), replicate())
		standby.confirm()
		w.breaksAfter(shared, shared.set())
		w.denies(Target{Backup: "a"}, ErrNotReached, "a copy of the source")
		w.denies(Target{Time: source.has[8].Time}, ErrNotReached, "a copy of the source")
		return keys
	})
}

func TestARestoreNamesACopyThatLeftNoGap(t *testing.T) {
	w, old := begin(t)
	w.segment(11, old, 0)
	w.copied(old.position(), old[:8].position(), old[:8].state())
	w.backup("b", old[:8])
	l := w.write(old, 1, 2)
	w.backup("c", l[:11])
	w.segment(11, l, 8)
	w.mark(11, l)
	warns := func(target Target, want bool) {
		t.Helper()
		if text := w.warnings(target); strings.Contains(text, "a copy of the source") != want {
			t.Errorf("%+v: %q", target, text)
		}
	}
	warns(Target{Backup: "a"}, true)
	warns(Target{Backup: "b"}, true)
	warns(Target{Backup: "c"}, false)
	warns(Target{Time: old[9].Time}, false)

	c, err := full.Load(t.Context(), w.archive, w.now)
	w.must(err)
	w.must(c.ForgetRewinds(t.Context(), w.now))
	warns(Target{Backup: "a"}, false)
}
