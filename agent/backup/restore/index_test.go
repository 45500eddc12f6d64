package restore

import (
	"context"
	"crypto/sha256"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/zerokeeper/zero/agent/backup"
	"github.com/zerokeeper/zero/agent/backup/full"
	"github.com/zerokeeper/zero/agent/backup/store"
)

// index builds the index as an audit does, whatever the archive's size.
func (w *world) index() {
	w.put("index/1/none.jsonl.gz", []byte{})
	_, err := w.archive.Overview(w.Context(), backup.Reading{Indexed: w.must})
	w.must(err)
}

// files archives l[from:] as files of size segments, each with one transaction.
func (w *world) files(server uint32, l log, from, size int) (keys []string) {
	for ; from < len(l); from += size {
		name := fmt.Sprint(w.tick().Unix())
		for i := from; i < min(from+size, len(l)); i++ {
			keys = append(keys, w.linkAt(name, server, l[:i+1], i, from))
		}
	}
	return keys
}

// decision is what a plan shows.
func (w *world) decision(load func(context.Context, backup.Archive, time.Time) (full.Catalog, error), target Target, forecast bool) string {
	c, err := load(w.Context(), w.archive, target.AsOf)
	w.must(err)
	if target, err = target.Resolve(w.Context(), c); err != nil {
		return err.Error()
	}
	p, err := newPlan(c, target)
	if err != nil {
		return err.Error()
	}
	p.forecast = forecast
	defer os.Remove(filepath.Join(w.dir, relayLog))
	walk, proof, err := p.collect(w.Context(), filepath.Join(w.dir, relayLog))
	return fmt.Sprint(p.base.ID, walk.Position, walk.Transactions, walk.Time, proof, err, p.warnings(walk))
}

// decidesAlike compares a list, a restore and a forecast from the index with those from all manifests.
func (w *world) decidesAlike(story uint64, targets ...Target) {
	w.index()
	c, err := full.Load(w.Context(), w.archive, time.Time{})
	w.must(err)
	if got, err := List(w.Context(), w.archive); err != nil || !reflect.DeepEqual(got, survey(c)) {
		w.Errorf("story %d: %v\ngot  %+v\nwant %+v", story, err, got, survey(c))
	}
	for _, target := range targets {
		want := w.decision(full.Load, target, false)
		for _, forecast := range []bool{false, true} {
			if got := w.decision(full.Skim, target, forecast); got != want {
				w.Errorf("story %d, %+v, forecast %t:\ngot  %v\nwant %v", story, target, forecast, got, want)
			}
		}
	}
}

// The stories have lost branches, reused GTIDs, a second domain, missing segments and wild timestamps.
func TestIndexDecidesLikeManifests(t *testing.T) {
	t.Parallel()
	for seed := range *stories / 4 {
		w, l := begin(t)
		random := rand.New(rand.NewPCG(seed, 2))
		archived, primary := map[uint32]int{}, uint32(1)
		var keys []string
		ship := func(server uint32, l log) {
			keys, archived[server] = append(keys, w.files(server, l, archived[server], 2+random.IntN(4))...), len(l)
		}
		for round := range 2 {
			loser := 1 + random.Uint32N(3)
			ship(loser, w.write(l, loser, 1+random.IntN(12)))
			archived[loser], primary = len(l), 1+random.Uint32N(3)
			for range 2 {
				w.domain = uint32(seed % 2 * random.Uint64N(2))
				l = w.write(l, primary, 2+random.IntN(10))
			}
			w.domain = 0
			if seed%5 < 2 {
				w.misdate(&l[len(l)-1-random.IntN(4)], []time.Duration{-year, -3 * time.Hour, -5 * time.Minute, year}[random.IntN(4)])
			}
			ship(primary, l)
			w.backup(fmt.Sprint("b", round), l[:len(l)-random.IntN(3)])
		}
		w.mark(primary, l)
		if seed%3 == 0 {
			w.remove(keys[random.IntN(len(keys))])
		}
		i := random.IntN(len(l))
		w.decidesAlike(seed, Target{Backup: "a"}, Target{Time: l[i].Time}, Target{Before: l[i].GTID, Backup: "a"}, Target{AsOf: l[i].Time})
	}
}

// Each primary loses its last writes, and is rebuilt under its UUID.
func TestIndexOfSetsDecidesLikeManifests(t *testing.T) {
	t.Parallel()
	for seed := range *stories / 4 {
		w, random := newWorld(t), rand.New(rand.NewPCG(seed, 3))
		primary, replica := w.node(1), w.node(2)
		primary.commit(2)
		primary.save("a")
		var keys []string
		ship := func(n *node) {
			keys = append(keys, n.ship())
			if random.IntN(3) == 0 {
				n.rotate()
			}
		}
		for round := range 3 {
			for range 3 + random.IntN(6) {
				primary.commit(1 + random.IntN(2))
				replica.follow(primary.has)
				ship(primary)
				ship(replica)
			}
			for range random.IntN(6) {
				primary.commit(1)
				ship(primary)
			}
			primary.save(fmt.Sprint("b", round))
			if round < 2 {
				primary, replica = replica, primary
				replica.rebuild(primary.has)
			}
		}
		primary.confirm()
		if seed%3 == 0 {
			w.remove(keys[random.IntN(len(keys))])
		}
		l := primary.has[:1+random.IntN(len(primary.has))]
		at := l[len(l)-1].Time.Truncate(time.Second)
		w.decidesAlike(seed, Target{Backup: "a"}, Target{Time: at}, Target{set: new(l.set())}, Target{AsOf: at})
	}
}

func (w *world) indexBytes() (sum int64) {
	objects, err := w.archive.Store.List(w.Context(), "g/index")
	w.must(err)
	for _, o := range objects {
		sum += o.Size
	}
	return sum
}

func TestLostIndexIsRebuilt(t *testing.T) {
	w, l := begin(t)
	l = w.write(l, 1, 100)
	keys := w.files(1, l, 0, 10)
	w.mark(1, l)
	c := w.counted()
	reads := func() int64 {
		t.Helper()
		c.manifests.Store(0)
		if s, err := List(t.Context(), w.archive); err != nil || len(s.Problems) > 0 || s.Segments != len(l) {
			t.Fatalf("%+v, %v", s, err)
		}
		return c.manifests.Load()
	}
	for name, spoil := range map[string]func(string) error{
		"missing": os.Remove,
		"empty":   func(file string) error { return os.Truncate(file, 0) },
		"cut":     func(file string) error { return os.Truncate(file, 200) },
	} {
		_, err := w.archive.Overview(t.Context(), backup.Reading{Indexed: w.must})
		w.must(err)
		if reads() != 0 {
			t.Error("the index is not rebuilt")
		}
		files, _ := filepath.Glob(filepath.Join(w.dir, "g/index/1/*"))
		for _, file := range files {
			w.must(spoil(file))
		}
		if reads() != int64(len(l)) {
			t.Errorf("an index that is %s is used", name)
		}
	}
	w.index()
	before := w.indexBytes()
	w.must(os.RemoveAll(filepath.Join(w.dir, "g", filepath.Dir(keys[0]))))
	w.index()
	if w.indexBytes() >= before {
		t.Error("the index keeps the line of an expired file")
	}
	w.must(os.RemoveAll(filepath.Join(w.dir, "g/binlog")))
	w.index()
	if left, err := c.List(t.Context(), "g/index"); err != nil || len(left) > 0 {
		t.Errorf("the index outlives its files: %v, %v", left, err)
	}
}

// interrupted changes the archive just before one request.
type interrupted struct {
	store.Store
	mu     sync.Mutex
	left   int // requests before the change
	change func()
}

func (s *interrupted) step() {
	if s.left--; s.left == -1 {
		s.change()
	}
}

func (s *interrupted) Get(ctx context.Context, key string) (io.ReadCloser, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.step()
	return s.Store.Get(ctx, key)
}

func (s *interrupted) List(ctx context.Context, dir string) ([]store.Object, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.step()
	return s.Store.List(ctx, dir)
}

// readable gives a backup a part that a verification accepts.
func (w *world) readable(id string) {
	var m full.Manifest
	w.must(store.GetJSON(w.Context(), w.archive.Store, "g/full/"+id+".json", &m))
	part := encoder.EncodeAll([]byte("x"), nil)
	m.Size, m.Stored, m.SHA256 = 1, int64(len(part)), fmt.Sprintf("%x", sha256.Sum256(part))
	w.put("full/"+id+".json", m)
	w.put("parts/"+id+"/00000000", part)
}

func TestReadersOutlastExpiryAndMerge(t *testing.T) {
	t.Parallel()
	for _, read := range []func(context.Context, backup.Archive) (Survey, error){List, Verify} {
		for requests, changed := 0, true; changed; requests++ {
			w, l := begin(t)
			keys := w.files(1, l[:4], 0, 4)
			w.readable("a")
			keys = append(keys, w.files(1, l[:8], 4, 4)...)
			w.mark(1, l[:8])
			changed = false
			raced := w.archive
			raced.Store = &interrupted{Store: w.archive.Store, left: requests, change: func() {
				changed = true
				w.backup("b", l[:4])
				w.readable("b")
				w.lose("", "full/a.json", "parts/a/00000000")
				w.linkAt(strings.Split(keys[4], "/")[1], 1, l[:8], 4, 4)
				for _, key := range keys {
					w.remove(key)
				}
			}}
			if s, err := read(t.Context(), raced); err != nil || len(s.Problems) > 0 || s.Backups[len(s.Backups)-1].ToGTID != "0-1-8" {
				t.Errorf("a change after %d requests: %q, %v", requests, s.Problems, err)
			}
		}
	}
}

func TestForecastReadsASegmentWithLostEvents(t *testing.T) {
	w, l := begin(t)
	l[5].Incident = true
	key := w.files(1, l, 0, 3)[5] + ".json"
	var s backup.Segment
	w.must(store.GetJSON(t.Context(), w.archive.Store, "g/"+key, &s))
	s.LostEvents = true
	w.put(key, s)
	w.mark(1, l)
	w.index()
	if got := w.decision(full.Skim, Target{}, true); !strings.Contains(got, "lost events after 0-1-5") {
		t.Error(got)
	}
}

func TestNarrowedVerification(t *testing.T) {
	w, l := begin(t)
	keys := w.files(1, l, 0, 3)
	w.mark(1, l)
	w.readable("a")
	w.put(keys[4]+".zst", []byte("damaged"))
	w.index()
	for _, c := range []struct {
		Scope
		read     Objects
		problems int
	}{
		{Scope{NoBinlogs: true}, Objects{Backups: 1}, 0},
		{Scope{NoBackups: true}, Objects{Segments: len(l)}, 1},
		{Scope{Since: l[5].Time}, Objects{Segments: len(l) - 5}, 0},
		{Scope{Since: l[4].Time, Until: l[6].Time}, Objects{Segments: 2}, 1},
	} {
		if s, err := c.Verify(t.Context(), w.archive); err != nil || *s.Verified != c.read || len(s.Problems) != c.problems {
			t.Errorf("%+v: %+v, %q, %v", c, s.Verified, s.Problems, err)
		}
	}
	w.lose(keys[4], ".zst")
	s, err := Scope{NoBinlogs: true}.Verify(t.Context(), w.archive)
	if err != nil || !slices.Contains(s.Problems, `the binary logs have a gap after "0-1-4"`) {
		t.Errorf("a loss outside the scope: %q, %v", s.Problems, err)
	}
}
