package restore

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/zerokeeper/zero/agent/backup/history"
	"github.com/zerokeeper/zero/agent/backup/search"
)

func (w *world) gives(target Target, want log) {
	w.Helper()
	if _, got, err := w.replayed(target); err != nil || !slices.Equal(got, want) {
		w.Fatalf("%v\ngot  %v\nwant %v", err, got, want)
	}
}

func (w *world) denies(target Target, want error, text string) {
	w.Helper()
	if _, got, err := w.replayed(target); !errors.Is(err, want) || !strings.Contains(err.Error(), text) {
		w.Fatalf("got %v and %s, want %v with %q", err, got.set(), want, text)
	}
}

func (w *world) to(text string) (t Target) {
	w.must(t.SetGTID(text))
	return t
}

func (w *world) upTo(tx string) (t Target) {
	w.must(t.SetBefore(tx))
	return t
}

// pair returns a primary and a replica with five archived transactions. The backup "a" has the first two.
func pair(t *testing.T) (w *world, a, b *node) {
	w = newWorld(t)
	a, b = w.node(1), w.node(2)
	a.commit(2)
	a.save("a")
	a.commit(3)
	b.follow(a.has)
	a.ship()
	b.ship()
	a.confirm()
	return w, a, b
}

func TestSetTargets(t *testing.T) {
	w, _, b := pair(t)
	b.confirm()
	b.commit(3)
	b.ship()
	l := b.has
	w.gives(Target{}, l[2:])
	w.gives(Target{Time: l[6].Time.Truncate(time.Second)}, l[2:6])
	w.gives(w.to(l[:6].set().String()), l[2:6])
	w.gives(w.to(l[6].ID()), l[2:7])
	w.gives(w.upTo(l[6].ID()), l[2:6])
	w.denies(Target{Time: w.now.Add(time.Hour)}, ErrNotReached, l.set().String())
	w.denies(w.upTo(uuidOf(2)+":9"), ErrNotReached, "no such transaction")
	w.denies(w.to(uuidOf(2)+":1-2"), ErrNoBackup, "the target lacks")
	w.denies(w.to(l.set().Minus(l[3].MySQL.Set()).String()), ErrNotReached, "")
	w.denies(w.to("0-1-5"), ErrNotReached, "MariaDB's GTIDs")
	w.backup("other", w.write(nil, 1, 1))
	w.denies(Target{}, history.ErrFlavor, "both")
}

func TestErrantSetsStayOut(t *testing.T) {
	w, a, b := pair(t)
	a.commit(2) // crash recovery commits these
	a.ship()
	lost := a.has
	b.commit(1)
	b.ship()
	w.denies(Target{}, history.ErrBranches, b.has.set().String())
	b.confirm()
	w.gives(Target{}, b.has[2:])
	w.gives(w.to(lost.set().String()), lost[2:])

	// The rebuilt server becomes the primary, and uses the lost GTIDs again.
	a.rebuild(b.has)
	a.commit(3)
	a.confirm()
	w.gives(Target{}, b.has[2:])
	first := a.ship()
	w.gives(Target{}, a.has[2:])
	w.gives(w.upTo(uuidOf(1)+":7"), a.has[2:7])
	a.commit(1)
	a.ship()
	w.lose(first, ".zst", ".json")
	w.denies(Target{}, ErrNotReached, "after a gap")
}

func TestEmptyTransactionHidesAnErrantOne(t *testing.T) {
	w, a, b := pair(t)
	b.commit(1)
	a.commitAs(uuidOf(2), 1)
	a.ship()
	a.commit(2)
	b.follow(a.has)
	b.ship()
	w.gives(Target{}, a.has[2:])
}

// An operator has skipped one transaction on the replica. Its log is long enough for a fold to hide that.
func TestSkippedTransactionFillsNoGap(t *testing.T) {
	for _, around := range []int{0, 100} {
		w, a, b := pair(t)
		write := func() {
			for range around {
				a.commit(1)
				b.follow(a.has)
				a.ship()
				b.ship()
			}
		}
		write()
		a.commit(1)
		real := a.ship()
		b.commitAs(uuidOf(1), uint64(len(a.has)))
		b.ship()
		write()
		a.confirm()
		w.gives(Target{}, a.has[2:])
		w.put(real+".zst", []byte("damaged"))
		w.denies(Target{}, ErrNotReached, "after a gap")
	}
}

func TestUndecidedVersionsAreNamed(t *testing.T) {
	w, a, b := pair(t)
	a.commit(1)
	b.commitAs(uuidOf(1), 6)
	a.ship()
	b.ship()
	w.gives(Target{}, a.has[2:])
	if len(w.doubts) > 0 {
		t.Errorf("the primary's log decides: %q", w.doubts)
	}
	c := w.node(3)
	c.rebuild(a.has)
	c.confirm()
	if _, _, err := w.replayed(Target{}); err != nil || !strings.Contains(fmt.Sprint(w.doubts), uuidOf(1)+":6") {
		t.Errorf("%q, %v", w.doubts, err)
	}
}

// The primary begins its GTIDs again, and the archive has nothing of the old history but a full backup.
func TestBackupFromBeforeAReset(t *testing.T) {
	w := newWorld(t)
	a := w.node(1)
	a.commit(4)
	a.save("old")
	w.now = w.now.Add(time.Hour)
	a.rebuild(nil)
	a.commit(6)
	a.confirm()
	w.denies(Target{}, ErrNoBackup, "")
	a.ship()
	b := w.node(2)
	b.rebuild(a.has)
	b.confirm()
	w.denies(Target{}, ErrNoBackup, "")
}

func TestHoleInASet(t *testing.T) {
	w, a, b := pair(t)
	a.commitAs(uuidOf(9), 4)
	b.follow(a.has)
	own, copied := a.ship(), b.ship()
	a.commit(1)
	b.follow(a.has)
	b.ship()
	w.put(own+".zst", []byte("damaged"))
	w.gives(Target{}, a.has[2:])
	w.lose(own, ".json")
	w.lose(copied, ".zst", ".json")
	w.denies(Target{}, ErrNotReached, "after a gap")
	found, err := search.Find(t.Context(), w.archive, search.Query{Limit: 9})
	if err != nil || found.Searched != 6 || len(found.Problems) != 1 {
		t.Errorf("%+v, %v", found, err)
	}
}

func TestIncidentInASet(t *testing.T) {
	w, a, _ := pair(t)
	a.commit(3)
	a.has[6].Incident = true
	a.ship()
	w.denies(Target{}, history.ErrIncident, a.has[:6].set().String())
	w.gives(w.upTo(a.has[6].ID()), a.has[2:6])
	if s, err := List(t.Context(), w.archive); err != nil || len(s.Problems) != 1 || s.Backups[0].ToGTID != a.has[:6].set().String() {
		t.Errorf("%+v, %v", s, err)
	}
	a.save("b")
	w.gives(Target{}, nil)
}

// A random history has lag, lossy failovers, rebuilds, backups and lost segments. A restore gives the primary's history, or fails.
func TestStoriesOfSets(t *testing.T) {
	for seed := range *stories {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			w, a, b := pair(t)
			random, nodes, primary := rand.New(rand.NewPCG(seed, 0)), []*node{a, b, w.node(3)}, a
			lossy := seed%2 == 1
			sound := func(n *node) bool {
				return len(n.has) <= len(primary.has) && slices.Equal(n.has, primary.has[:len(n.has)])
			}
			for step := range uint32(120) {
				switch n := nodes[random.IntN(len(nodes))]; random.IntN(12) {
				case 0, 1, 2:
					primary.commit(1 + random.IntN(3))
				case 3, 4, 5, 6:
					if sound(n) {
						n.follow(primary.has)
					}
					if key := n.ship(); key != "" && lossy && random.IntN(8) == 0 {
						w.lose(key, []string{".zst", ".json"}[random.IntN(2)])
					}
				case 7:
					n.ship()
					n.rotate()
				case 8:
					if sound(n) && len(n.has) >= 2 {
						primary = n
						n.confirm()
					}
				case 9:
					if n != primary {
						primary.ship()
						n.rebuild(primary.has)
						if random.IntN(2) == 0 { // as zero's clone does
							n.uuid = uuidOf(10 + step)
						} else { // only the time tells a backup's lost transaction from a later one, beyond the hosts' skew
							w.now = w.now.Add(6 * time.Minute)
						}
					}
				case 10:
					if sound(n) && len(n.has) > 2 && seed%4 > 1 {
						n.save(fmt.Sprint("b", step))
					}
				default:
					primary.confirm()
				}
			}
			primary.ship()
			primary.confirm()
			want := primary.has
			for _, n := range []int{len(want), 2 + random.IntN(len(want)-2)} {
				target := Target{Time: w.now}
				if n < len(want) {
					target = w.upTo(want[n].ID())
				}
				base, got, err := w.replayed(target)
				if got = slices.Concat(w.saved[base], got); !(lossy && errors.Is(err, ErrNotReached)) && (err != nil || !slices.Equal(got, want[:n])) {
					t.Fatalf("%v\ngot  %v\nwant %v", err, got, want[:n])
				}
			}
			found, err := search.Find(t.Context(), w.archive, search.Query{Limit: 1})
			if err != nil || (found.Searched != int64(len(want)) || len(found.Problems) > 0) && !lossy {
				t.Errorf("%d transactions, but %+v, %v", len(want), found, err)
			}
		})
	}
}
