package restore

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/zerokeeper/zero/agent/backup/full"
	"github.com/zerokeeper/zero/agent/backup/history"
)

const year = 365 * 24 * time.Hour

// warnings returns what a restore to the target would warn of.
func (w *world) warnings(target Target) string {
	w.Helper()
	c, err := full.Load(w.Context(), w.archive, target.AsOf)
	w.must(err)
	p, err := newPlan(c, target)
	w.must(err)
	walk, _, err := p.collect(w.Context(), filepath.Join(w.TempDir(), relayLog))
	w.must(err)
	return strings.Join(p.warnings(walk), "\n")
}

// story archives 12 transactions of server 1 in segments of a size, each after a delay. The backup "a" follows the second.
// The timestamp of l[wild] is off by shift. commits has the true times.
func story(t *testing.T, wild int, shift time.Duration, size int, delay time.Duration) (w *world, l log, commits []time.Time) {
	w = newWorld(t)
	for i := range 12 {
		l = w.write(l, 1, 1)
		commits = append(commits, w.now)
		if i == wild {
			l[i].Time = l[i].Time.Add(shift)
		}
		if i == 1 {
			w.backup("a", l)
		}
		if len(l)%size == 0 {
			w.now = w.now.Add(delay)
			w.segment(1, l, len(l)-size)
		}
	}
	return w, l, commits
}

func TestWildTimestamp(t *testing.T) {
	for _, c := range []struct {
		shift time.Duration
		size  int
		delay time.Duration
	}{
		{year, 1, 0}, {year, 4, 0}, {year, 12, 0}, {time.Minute, 1, 0}, {time.Minute, 12, 0},
		{-year, 1, 0}, {-year, 4, 0}, {-year, 12, 0},
		{time.Hour, 12, 24 * time.Hour}, // only the neighbours tell
	} {
		for _, wild := range []int{2, 4, 7} {
			t.Run(fmt.Sprint(c, wild), func(t *testing.T) {
				w, l, commits := story(t, wild, c.shift, c.size, c.delay)
				for i := 3; i < len(l); i++ {
					// Directly before the target, only an upload before the target dates the wild transaction.
					target, want := Target{Time: commits[i]}, l[2:i]
					undated := i == wild || i == wild+1 && (wild+1)%c.size != 0
					if undated {
						want = l[2:wild]
					}
					w.replays(target, "a", want)
					text := w.warnings(target)
					if undated != strings.Contains(text, "left out; --to-gtid "+l[wild].GTID.String()) || (i < wild) != (text == "") {
						t.Errorf("before %s: %q", l[i].GTID, text)
					}
				}
				w.replays(Target{}, "a", l[2:])
				s, err := List(t.Context(), w.archive)
				if err != nil || len(s.Problems) > 0 || !s.Backups[0].ToTime.Equal(commits[11]) {
					t.Errorf("%+v, %v", s, err)
				}
			})
		}
	}
}

func TestWildTimestampAtTheEnd(t *testing.T) {
	for _, shift := range []time.Duration{year, -year} {
		for _, size := range []int{1, 4} {
			w, l, commits := story(t, 11, shift, size, 0)
			if s, err := List(t.Context(), w.archive); err != nil || !s.Backups[0].ToTime.Equal(commits[10]) || s.Backups[0].ToGTID != "0-1-12" {
				t.Errorf("%v: %+v, %v", shift, s, err)
			}
			after := w.tick()
			w.refuses(Target{Time: after}, ErrNotReached, stamp(commits[10])) // the wild time proves nothing
			w.mark(1, l)
			w.replays(Target{Time: after}, "a", l[2:])
			w.replays(Target{Time: commits[11]}, "a", l[2:11])
		}
	}
}

// Statements that waited for a lock commit after the accident, and are older than it.
func TestLongStatementsAreNotWild(t *testing.T) {
	for _, waited := range []time.Duration{time.Minute, year} {
		w, l := begin(t)
		w.now = w.now.Add(time.Minute)
		l = w.write(l, 1, 5)
		accident := l[10]
		for i := 11; i < 14; i++ {
			l[i].Time = l[i].Time.Add(-waited)
		}
		w.now = w.now.Add(time.Hour)
		w.segment(1, l, 0)
		w.replays(Target{Time: accident.Time}, "a", l[2:10])
		if text := w.warnings(Target{Time: accident.Time}); strings.Contains(text, "ran long") != (waited == time.Minute) {
			t.Errorf("%v: %q", waited, text)
		}
	}
}

// A replica's clock may be behind. That must not let the accident in.
func TestSlowClockOfReplica(t *testing.T) {
	w, l := begin(t)
	w.now = w.now.Add(-time.Minute)
	w.segment(2, l, 0)
	w.replays(Target{Time: l[6].Time}, "a", l[2:6])
}

// Retention needs the surviving branch too.
func TestWildTimestampOnBranch(t *testing.T) {
	w, l := begin(t)
	w.segment(1, l, 0)
	lost := w.write(l, 1, 1)
	lost[10].Time = lost[10].Time.Add(year)
	w.segment(1, lost, 10)
	l = w.write(l, 2, 1)
	w.segment(2, l, 0)
	w.mark(2, l)
	w.replays(Target{}, "a", l[2:])

	newer := w.write(l, 3, 1) // the mark is too old to refute this primary
	newer[11].Time = newer[11].Time.Add(-year)
	w.segment(3, l, 0)
	w.tick()
	w.segment(3, newer, 11)
	w.refuses(Target{}, history.ErrBranches, "0-3-12")
}

func TestWildTimestampAndReinstalledGroup(t *testing.T) {
	w, old, _ := story(t, 11, year, 1, 0)
	before := w.tick()
	l := w.write(nil, 1, 5)
	l[3].Time = l[3].Time.Add(-year)
	w.segment(1, l, 0)
	w.mark(1, l)
	w.refuses(Target{}, ErrNoBackup, "--as-of")
	w.replays(Target{AsOf: before}, "a", old[2:])
}
