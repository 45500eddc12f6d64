package restore

import (
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/zerokeeper/zero/agent/backup/history"
)

var stories = flag.Uint64("stories", 20, "random histories to restore")

func (w *world) replays(target Target, base string, want log) {
	w.Helper()
	if id, got, err := w.collect(target); err != nil || id != base || !slices.Equal(got, want) {
		w.Fatalf("%+v: %v\ngot  %s %v\nwant %s %v", target, err, id, got, base, want)
	}
}

func (w *world) refuses(target Target, want error, text string) {
	w.Helper()
	if _, _, err := w.collect(target); !errors.Is(err, want) || !strings.Contains(err.Error(), text) {
		w.Fatalf("%+v: got %v, want %v with %q", target, err, want, text)
	}
}

// begin returns ten transactions of server 1, with the backup "a" after the second.
func begin(t *testing.T) (*world, log) {
	w := newWorld(t)
	l := w.write(nil, 1, 2)
	w.backup("a", l)
	return w, w.write(l, 1, 8)
}

func TestTargets(t *testing.T) {
	w, l := begin(t)
	w.segment(1, l, 0)
	for i := 2; i < len(l); i++ {
		w.replays(Target{Time: l[i].Time}, "a", l[2:i])
		w.replays(Target{GTID: l[:i].position()}, "a", l[2:i])
	}
	w.refuses(Target{Time: l[1].Time}, ErrNoBackup, "0-1-2")
	w.refuses(Target{Backup: "b"}, ErrNoBackup, `"b"`)
	w.refuses(Target{GTID: w.write(l[:4], 7, 1).position()}, ErrNoBackup, "0-1-10")
	idle := w.tick()
	w.refuses(Target{Time: idle}, ErrNotReached, "0-1-10")
	w.mark(1, l)
	w.replays(Target{Time: idle}, "a", l[2:])
	w.backup("b", l)
	w.backup("lagging", l[:5])
	w.replays(Target{}, "b", nil)
	w.replays(Target{Backup: "a"}, "a", l[2:])
	l = w.write(l, 1, 1)
	w.mark(1, l)
	w.refuses(Target{Time: w.now}, ErrNotReached, "0-1-10")
	w.refuses(Target{GTID: l.position()}, ErrNotReached, "0-1-10")
}

func TestGapsAndDamage(t *testing.T) {
	w, l := begin(t)
	w.segment(1, l[:5], 0)
	tail := w.segment(1, l, 6)
	w.mark(1, l)
	w.refuses(Target{}, ErrNotReached, `after a gap it goes on to "0-1-10"`)
	w.refuses(Target{Time: l[6].Time}, ErrNotReached, "0-1-5")
	w.replays(Target{Time: l[4].Time}, "a", l[2:4])
	if s, err := List(t.Context(), w.archive); err != nil || len(s.Problems) != 1 || s.Backups[0].ToGTID != "0-1-5" || s.Backups[0].ToTime != l[4].Time {
		t.Fatalf("%+v, %v", s, err)
	}
	w.segment(2, l[:8], 3)
	w.replays(Target{}, "a", l[2:])
	w.put(tail+".zst", encoder.EncodeAll(w.write(l[:9], 1, 1)[6:].file(), nil)) // only SHA-256 differs
	w.refuses(Target{}, ErrNotReached, "damaged")
	spare := w.segment(2, l, 8)
	w.replays(Target{}, "a", l[2:])
	w.put(tail+".json", []byte("{"))
	w.put(spare+".json", []byte("{"))
	w.refuses(Target{}, ErrNotReached, "damaged")
}

func TestIncident(t *testing.T) {
	w, l := begin(t)
	l[6].Incident = true
	w.segment(1, l, 0)
	w.refuses(Target{}, history.ErrIncident, "0-1-6")
	w.replays(Target{GTID: l[:6].position()}, "a", l[2:6])
}

func TestIncidentEndsFile(t *testing.T) {
	w, l := begin(t)
	w.segment(1, l, 0)
	w.mark(1, l)
	w.incident(2, l[:5]) // a replica's own changes
	w.incident(2, l)
	w.replays(Target{}, "a", l[2:])

	before := w.tick()
	w.incident(1, l)
	w.mark(1, l)
	w.refuses(Target{}, history.ErrIncident, "0-1-10")
	w.refuses(Target{Time: w.now}, history.ErrIncident, "0-1-10")
	w.replays(Target{Time: before}, "a", l[2:])

	l = w.write(l, 1, 2)
	w.segment(1, l, 10)
	w.refuses(Target{GTID: l[:11].position()}, history.ErrIncident, "0-1-10")
	w.replays(Target{GTID: l[:10].position()}, "a", l[2:10])
	if s, err := List(t.Context(), w.archive); err != nil || len(s.Problems) != 1 || s.Backups[0].ToGTID != "0-1-10" {
		t.Fatalf("%+v, %v", s, err)
	}
	w.backup("b", l[:11])
	w.replays(Target{}, "b", l[11:])
}

func TestUnconfirmedBranch(t *testing.T) {
	w, lost := begin(t)
	w.mark(1, lost)
	w.segment(1, lost, 0)
	l := w.write(lost[:5], 2, 1)
	w.segment(2, l, 0)
	w.refuses(Target{}, history.ErrBranches, "0-1-10 or 0-2-6")
	w.replays(Target{GTID: l.position()}, "a", l[2:])
	w.replays(Target{GTID: lost.position()}, "a", lost[2:])
	w.mark(2, lost[:5])
	w.segment(3, l, 4)
	w.replays(Target{}, "a", l[2:])
}

// The crashed primary truncates its last transaction, which the successor has. Then root writes on the old primary.
func TestTruncatedGTIDIsReused(t *testing.T) {
	for writes := range 2 {
		w, l := begin(t)
		w.segment(1, l[:9], 0)
		l = w.write(l, 2, writes)
		w.segment(2, l, 0)
		w.segment(1, w.write(l[:9], 1, 1), 9)
		w.mark(2, l)
		w.replays(Target{}, "a", l[2:])
	}
}

func TestDomains(t *testing.T) {
	w, l := begin(t)
	for i := range 6 {
		w.domain = uint32(i % 2)
		l = w.write(l, 1, 1)
	}
	w.segment(1, l[:13], 0)
	w.domain = 9
	w.segment(2, slices.Concat(w.write(l[:14], 2, 1), l[14:]), 11)
	w.mark(1, l)
	w.replays(Target{}, "a", l[2:])
	w.replays(Target{GTID: l[:15].position()}, "a", l[2:15])
}

func TestReinstalledGroup(t *testing.T) {
	w, old := begin(t)
	w.segment(1, old, 0)
	before := w.tick()
	l := w.write(nil, 1, 5)
	w.segment(1, l, 0)
	w.mark(1, l)
	w.refuses(Target{}, ErrNoBackup, "--as-of")
	w.replays(Target{AsOf: before}, "a", old[2:])
}

// TestRandomFailovers loses branches with their backups, returns to earlier primaries, reuses GTIDs and writes on replicas.
func TestRandomFailovers(t *testing.T) {
	for seed := range *stories {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			w, l := begin(t)
			random := rand.New(rand.NewPCG(seed, 0))
			archived, primary := map[uint32]int{}, uint32(1)
			ship := func(server uint32, l log) {
				for from := archived[server]; from < len(l); from = archived[server] {
					archived[server] = min(len(l), from+1+random.IntN(8))
					w.segment(server, l[:archived[server]], from)
				}
			}
			for round := range 5 {
				loser := 1 + random.Uint32N(3)
				lost := w.write(l, loser, 1+random.IntN(9))
				ship(loser, lost)
				w.backup(fmt.Sprint("lost", round), lost)
				archived[loser], primary = len(l), 1+random.Uint32N(3)
				l = w.write(l, primary, 1+random.IntN(4))
				ship(primary, l)
			}
			w.mark(primary, l)
			w.replays(Target{}, "a", l[2:])
			i := 2 + random.IntN(len(l)-2)
			w.replays(Target{Time: l[i].Time}, "a", l[2:i])
			w.replays(Target{GTID: l[:i].position()}, "a", l[2:i])
		})
	}
}
