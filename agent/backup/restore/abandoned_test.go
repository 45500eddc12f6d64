package restore

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/zerokeeper/zero/agent/backup/binlog"
	"github.com/zerokeeper/zero/agent/backup/full"
	"github.com/zerokeeper/zero/agent/backup/history"
	"github.com/zerokeeper/zero/agent/backup/search"
	"github.com/zerokeeper/zero/agent/mysql"
)

// fence stores the record of a rewind of server 1 from old to kept, and returns its time.
func (w *world) fence(writer uint32, old, kept log) time.Time {
	mark := history.Mark{ServerID: 1, State: old.state(), Time: w.tick()}
	w.must(history.Rewind{Writer: writer, To: kept.position().String(), Abandoned: mark}.Put(w.Context(), w.archive))
	return mark.Time
}

// rewind returns server 1 to kept, and lets it write two transactions.
func (w *world) rewind(writer uint32, old, kept log) (l log, fenced time.Time) {
	fenced = w.fence(writer, old, kept)
	first := mysql.GTID{Server: writer, Seq: uint64(w.now.UnixMicro())}
	l = append(slices.Clone(kept), binlog.Transaction{GTID: first, Time: w.tick()})
	w.segment(1, l, len(kept))
	l = w.write(l, 1, 2)
	w.segment(1, l, len(kept)+1)
	w.mark(1, l)
	return l, fenced
}

func (w *world) warningsOf(target Target) string {
	c, err := full.Load(w.Context(), w.archive, target.AsOf)
	w.must(err)
	p, err := newPlan(c, target)
	w.must(err)
	walk, _, err := p.collect(w.Context(), w.TempDir()+"/relay")
	w.must(err)
	return strings.Join(p.warnings(walk), "; ")
}

func (w *world) isQuiet(abandoned ...log) {
	w.Helper()
	s, err := List(w.Context(), w.archive)
	w.must(err)
	same := slices.EqualFunc(s.Abandoned, abandoned, func(a Abandoned, l log) bool { return a.End == l.position().String() })
	if warnings := w.warningsOf(Target{}); !same || len(s.Problems)+len(s.Branches) > 0 || warnings != "" {
		w.Fatalf("abandoned %+v, problems %q, branches %q, warnings %q", s.Abandoned, s.Problems, s.Branches, warnings)
	}
}

func TestRewoundArchive(t *testing.T) {
	w, old := begin(t)
	old = w.write(w.write(old, 2, 2), 1, 2) // the abandoned part has two switches
	w.segment(1, old, 0)
	w.backup("abandoned", old[:8])
	w.mark(1, old)
	w.fence(90, old, old[:3]) // this rewind is undone
	w.isQuiet()

	second, fenced := w.rewind(91, old, old[:5])
	w.segment(3, old, 0) // a replica uploads late
	w.isQuiet(old)
	w.replays(Target{}, "a", second[2:])
	w.replays(Target{Time: old[4].Time}, "a", old[2:4])
	w.replays(Target{Time: second[6].Time}, "a", second[2:6])
	w.replays(Target{GTID: old.position()}, "abandoned", old[8:])
	w.replays(Target{AsOf: fenced}, "abandoned", old[8:])
	w.replays(Target{AsOf: fenced, Time: old[7].Time}, "a", old[2:7])
	w.replays(Target{Time: old[7].Time}, "a", old[2:5])
	if got := w.warningsOf(Target{Time: old[7].Time}); !strings.Contains(got, "--as-of "+stamp(fenced)) {
		t.Errorf("a time of the abandoned history: %q", got)
	}
	if got := w.warningsOf(Target{GTID: old.position()}); got != "" {
		t.Errorf("the end of the abandoned history: %q", got)
	}
	w.backup("second", second)
	w.replays(Target{}, "second", nil)

	third, again := w.rewind(92, second, old[:11])
	w.isQuiet(old, second)
	w.replays(Target{}, "abandoned", third[8:])
	w.replays(Target{Backup: "a"}, "a", third[2:])
	w.replays(Target{AsOf: again, Backup: "a"}, "a", second[2:])
	w.replays(Target{AsOf: fenced}, "abandoned", old[8:])
}

func TestSurveySeesAGapInAnAbandonedHistory(t *testing.T) {
	w, old := begin(t)
	w.segment(1, old[:6], 0)
	w.segment(1, old, 7)
	for _, end := range []mysql.GTIDPos{old.position(), nil} {
		if err := Reaches(t.Context(), w.archive, end); !errors.Is(err, ErrNotReached) {
			t.Errorf("the end %q: %v", end, err)
		}
	}
	w.rewind(91, old, old[:5])
	s, err := List(t.Context(), w.archive)
	if err != nil || len(s.Problems) != 1 || !strings.Contains(s.Problems[0], `gap after "0-1-6"`) {
		t.Errorf("%q, %v", s.Problems, err)
	}
}

func TestFindNamesAnAbandonedHistory(t *testing.T) {
	w, old := begin(t)
	w.segment(1, old, 0)
	l, fenced := w.rewind(91, old, old[:5])
	for since, want := range map[time.Time]bool{{}: true, old[7].Time: true, l[6].Time: false} {
		found, err := search.Find(t.Context(), w.archive, search.Query{Since: since, Limit: 1})
		if err != nil || strings.Contains(fmt.Sprint(found.Warnings), "--as-of "+stamp(fenced)) != want {
			t.Errorf("since %v: %q, %v", since, found.Warnings, err)
		}
	}
	w.finds(search.Query{AsOf: fenced}, old, "")
}

func TestTargetLacksADomain(t *testing.T) {
	w, _ := begin(t)
	c, err := full.Load(w.Context(), w.archive, time.Time{})
	w.must(err)
	_, err = newPlan(c, Target{GTID: mysql.GTIDPos{7: {Domain: 7, Server: 1, Seq: 1}}})
	if !errors.Is(err, ErrNoBackup) || !strings.Contains(err.Error(), "does not name GTID domain 0") {
		t.Error(err)
	}
}

// The first rewind's primary is lost before it archives anything. Another server begins the new history.
func TestRewindIsTakenOver(t *testing.T) {
	w, old := begin(t)
	w.segment(1, old, 0)
	w.fence(90, old, old[:5])
	c, err := full.Skim(w.Context(), w.archive, time.Time{})
	w.must(err)
	w.must(c.TakeOver(w.Context(), 91, old[:5].position().String()))
	l := append(slices.Clone(old[:5]), binlog.Transaction{GTID: mysql.GTID{Server: 91, Seq: uint64(w.now.UnixMicro())}, Time: w.tick()})
	w.segment(2, l, 5)
	w.mark(2, l)
	w.isQuiet(old)
}
