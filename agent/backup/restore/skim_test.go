package restore

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/zerokeeper/zero/agent/backup"
	"github.com/zerokeeper/zero/agent/backup/binlog"
	"github.com/zerokeeper/zero/agent/backup/full"
	"github.com/zerokeeper/zero/agent/backup/history"
	"github.com/zerokeeper/zero/agent/backup/search"
)

// chained archives l[from:] as one file, in segments of size transactions. It returns their keys without the suffix.
func (w *world) chained(server uint32, l log, from, size int) (keys []string) {
	name := fmt.Sprint(w.tick().Unix())
	for ; from < len(l); from += size {
		keys = append(keys, w.link(name, server, l[:min(from+size, len(l))], from))
	}
	return keys
}

// link archives l[from:] as a part of a file. Each transaction counts as 1000 bytes.
func (w *world) link(name string, server uint32, l log, from int) string {
	return w.linkAt(name, server, l, from, -1)
}

// linkAt is link with the true offsets of a file that begins with l[top], unless top is negative.
func (w *world) linkAt(name string, server uint32, l log, from, top int) string {
	data, last := l[from:].file(), l[len(l)-1]
	s := backup.Segment{Log: name, Server: fmt.Sprint("db", server), ServerID: server, From: int64(1000 * from), To: int64(1000 * len(l)),
		Before: l[:from].state(), After: l.state(), FirstGTID: l[from].GTID.String(), LastGTID: last.GTID.String(),
		FirstTime: slices.MinFunc(l[from:], byTime).Time, LastTime: slices.MaxFunc(l[from:], byTime).Time,
		Size: int64(len(data)), SHA256: fmt.Sprintf("%x", sha256.Sum256(data)), Archived: cmp.Or(w.committed[last], last.Time)}
	if top >= 0 {
		s.From, s.To, s.Transactions = int64(min(from-top, 1)*len(l[top:from].file())), int64(len(l[top:].file())), len(l)-from
	}
	key := fmt.Sprintf("binlog/%s/%012d-%012d", s.Log, s.From, s.To)
	w.put(key+".zst", encoder.EncodeAll(data, nil))
	w.put(key+".json", s)
	return key
}

func byTime(a, b binlog.Transaction) int { return a.Time.Compare(b.Time) }

// misdate shifts a transaction's timestamp, as SET timestamp does. Its upload keeps the true time.
func (w *world) misdate(tx *binlog.Transaction, by time.Duration) {
	committed := tx.Time
	tx.Time = committed.Add(by)
	w.committed[*tx] = committed
}

func (w *world) remove(key string) {
	w.must(os.Remove(filepath.Join(w.dir, "g", key+".json")))
	w.must(os.Remove(filepath.Join(w.dir, "g", key+".zst")))
}

// outcome is all that a restore decides before it touches a server.
func (w *world) outcome(load func(context.Context, backup.Archive, time.Time) (full.Catalog, error), target Target) any {
	c, err := load(w.Context(), w.archive, time.Time{})
	w.must(err)
	if target, err = target.Resolve(w.Context(), c); err != nil {
		return err.Error()
	}
	p, err := newPlan(c, target)
	if err != nil {
		return err.Error()
	}
	path := filepath.Join(w.dir, relayLog)
	defer os.Remove(path)
	walk, proof, err := p.collect(w.Context(), path)
	// Each transaction has its own second. The bytes may differ, because either walk may take any server's copy.
	domains := map[uint32][]string{}
	data, _ := os.ReadFile(path)
	if r, err := binlog.NewReader(bytes.NewReader(data)); err == nil {
		for tx, err := r.Next(); err == nil; tx, err = r.Next() {
			domains[tx.GTID.Domain] = append(domains[tx.GTID.Domain], fmt.Sprint(tx.GTID, "@", tx.Time.Unix()))
		}
	}
	return fmt.Sprintf("%s %+v %s %v %q %v", p.base.ID, walk, proof, err, p.warnings(walk), domains)
}

// scanned is all that a search of 20 seconds sees.
func (w *world) scanned(load func(context.Context, backup.Archive, time.Time) (full.Catalog, error), since time.Time) string {
	c, err := load(w.Context(), w.archive, time.Time{})
	w.must(err)
	line, _, _ := c.Surviving()
	var seen []string
	covered, err := history.Scan(w.Context(), line, since, since.Add(20*time.Second), func(r *binlog.Reader) (binlog.Transaction, bool, error) {
		tx, err := r.Next()
		return tx, true, err
	}, func(tx history.Scanned, _ bool) {
		if !tx.Wild { // its neighbours decide, and a fold is one of them
			seen = append(seen, tx.GTID.String())
		}
	})
	slices.Sort(seen)
	return fmt.Sprint(seen, covered.Gaps, err)
}

// The stories have failovers inside files, lost branches, reused GTIDs, a second domain, missing segments and wild timestamps.
func TestSkimDecidesLikeLoad(t *testing.T) {
	t.Parallel()
	for seed := range *stories / 2 {
		w, l := begin(t)
		random := rand.New(rand.NewPCG(seed, 1))
		archived, primary := map[uint32]int{}, uint32(1)
		var keys []string
		ship := func(server uint32, l log) {
			keys, archived[server] = append(keys, w.chained(server, l, archived[server], 1+random.IntN(2))...), len(l)
		}
		var all log
		for round := range 3 {
			loser := 1 + random.Uint32N(3)
			lost := w.write(l, loser, 1+random.IntN(12))
			ship(loser, lost)
			archived[loser], primary = len(l), 1+random.Uint32N(3)
			for range 3 {
				w.domain = uint32(seed % 2 * random.Uint64N(2))
				l = w.write(l, primary, 1+random.IntN(8))
			}
			w.domain = 0
			for i := archived[loser]; i < len(l) && seed%5 < 3; i++ {
				if random.Uint64N(2+seed%5*4) == 0 {
					w.misdate(&l[i], []time.Duration{-year, -3 * time.Hour, -10 * time.Minute, year}[random.IntN(4)])
				}
			}
			ship(primary, l)
			w.backup(fmt.Sprint("b", round), l[:len(l)-random.IntN(3)])
			all = slices.Concat(all, lost[len(lost)-1:], l)
		}
		w.mark(primary, l)
		if seed%3 == 0 {
			w.remove(keys[random.IntN(len(keys))])
		}
		i, tx := 1+random.IntN(len(l)), all[random.IntN(len(all))]
		for _, target := range []Target{{}, {Backup: "a"}, {Time: tx.Time}, {Before: tx.GTID}, {GTID: l[:i].position(), Backup: "a"}} {
			if got, want := w.outcome(full.Skim, target), w.outcome(full.Load, target); got != want {
				t.Errorf("story %d, %+v:\ngot  %v\nwant %v", seed, target, got, want)
			}
		}
		since := cmp.Or(w.committed[tx], tx.Time)
		if got, want := w.scanned(full.Skim, since), w.scanned(full.Load, since); got != want {
			t.Errorf("story %d, a search since %v:\ngot  %v\nwant %v", seed, since, got, want)
		}
	}
}

func TestMergeAndDamageInsideAFold(t *testing.T) {
	w, l := begin(t)
	l = w.write(l, 1, 30)
	keys := w.chained(1, l, 0, 1)
	w.mark(1, l)
	c, err := full.Skim(t.Context(), w.archive, time.Time{})
	w.must(err)
	p, err := newPlan(c, Target{})
	w.must(err)
	w.link(strings.Split(keys[0], "/")[1], 1, l[:30], 10)
	for _, key := range keys[10:30] {
		w.remove(key)
	}
	if walk, _, err := p.collect(t.Context(), filepath.Join(t.TempDir(), relayLog)); err != nil || walk.Transactions != 38 {
		t.Fatalf("%+v, %v", walk, err)
	}
	w.put(keys[35]+".json", []byte("{"))
	w.refuses(Target{}, ErrNotReached, "damaged")
	w.chained(2, l, 0, 1)
	w.replays(Target{}, "a", l[2:])
}

// finds compares a search's GTIDs. problem is a part of its only problem, or empty.
func (w *world) finds(q search.Query, want log, problem string) {
	w.Helper()
	if q.Limit == 0 {
		q.Limit = 1000
	}
	result, err := search.Find(w.Context(), w.archive, q)
	w.must(err)
	var got, wanted []string
	for _, tx := range result.Transactions {
		got = append(got, tx.GTID)
	}
	for _, tx := range want {
		wanted = append(wanted, tx.GTID.String())
	}
	if !reflect.DeepEqual(got, wanted) || len(result.Problems) != min(len(problem), 1) || !strings.Contains(fmt.Sprint(result.Problems), problem) {
		w.Errorf("%+v\ngot  %v %q\nwant %v %q", q, got, result.Problems, wanted, problem)
	}
}

func TestFindFollowsTheLine(t *testing.T) {
	w, lost := begin(t)
	w.finds(search.Query{}, nil, "has no binary log")
	w.chained(1, lost, 2, 1)
	l := w.write(lost[:7], 2, 30)
	l[20].Time = l[20].Time.Add(-year)
	keys := w.chained(2, l, 4, 2)
	w.mark(2, l)
	w.finds(search.Query{}, l[2:], "")
	w.finds(search.Query{Limit: 3}, l[34:], "")
	w.finds(search.Query{Branch: lost.position()}, lost[2:], "")
	w.finds(search.Query{Since: l[5].Time, Until: l[9].Time}, l[5:9], "")
	w.finds(search.Query{Since: l[19].Time, Until: l[23].Time}, l[19:23], "")
	w.finds(search.Query{Until: l[1].Time}, nil, "begins only at")

	w.put(keys[4]+".zst", []byte("damaged"))
	w.finds(search.Query{}, slices.Concat(l[2:12], l[14:]), `after "0-2-12" up to "0-2-14"`)
	w.chained(3, l[:16], 8, 4)
	w.finds(search.Query{}, l[2:], "")
	w.remove(keys[4])
	w.remove(keys[len(keys)-1])
	w.finds(search.Query{}, l[2:36], `the archive ends at "0-2-36"`)
}

// An import sets old timestamps at both ends of a file. They must not date the segments between them.
func TestFindInAFoldBetweenOldTimestamps(t *testing.T) {
	for size := 1; size <= 2; size++ {
		w, l := begin(t)
		l = w.write(l, 1, 10)
		w.misdate(&l[0], -year)
		w.misdate(&l[len(l)-size], -year)
		w.chained(1, l, 0, size)
		w.mark(1, l)
		w.finds(search.Query{Since: l[6].Time, Until: l[10].Time}, l[6:10], "")
	}
}

// The old primary goes on writing after its successor's mark. Only a manifest inside the fold shows that it began before.
func TestSkimRefutesABranchLikeLoad(t *testing.T) {
	w, l := begin(t)
	lost := w.write(l, 1, 2)
	l = w.write(l, 2, 2)
	w.chained(2, l, 0, 1)
	w.mark(2, l)
	w.chained(1, w.write(lost, 1, 5), 0, 1)
	w.replays(Target{}, "a", l[2:])
}
