package restore

import (
	"context"
	"fmt"
	"io"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/zerokeeper/zero/agent/backup/store"
)

// countingStore counts the requests that read.
type countingStore struct {
	store.Store
	manifests, others atomic.Int64
}

func (c *countingStore) Get(ctx context.Context, key string) (io.ReadCloser, error) {
	if strings.Contains(key, "/binlog/") && strings.HasSuffix(key, ".json") {
		c.manifests.Add(1)
	} else {
		c.others.Add(1)
	}
	return c.Store.Get(ctx, key)
}

func (c *countingStore) List(ctx context.Context, dir string) ([]store.Object, error) {
	c.others.Add(1)
	return c.Store.List(ctx, dir)
}

func (w *world) counted() *countingStore {
	c := &countingStore{Store: w.archive.Store}
	w.archive.Store = c
	return c
}

// longStory has n segments on each of two servers, and a backup after every twentieth.
func longStory(t *testing.T, n int) (w *world, l log) {
	w = newWorld(t)
	w.backup("b0", nil)
	l = w.write(nil, 1, 1)
	l[0].GTID.Seq = 1000 // all numbers have four digits, so each costs the same
	for l = w.write(l, 1, 19); len(l) < n; {
		w.backup(fmt.Sprint("b", len(l)), l)
		l = w.write(l, 1, 20)
	}
	w.chained(1, l, 0, 1)
	w.chained(2, l, 0, 1)
	w.mark(1, l)
	return w, l
}

func TestCostOfManifests(t *testing.T) {
	var requests, allocations [2]float64
	for i, n := range []int{60, 600} {
		w, l := longStory(t, n)
		c := w.counted()
		list := func() {
			if s, err := List(t.Context(), w.archive); err != nil || len(s.Problems) > 0 || s.Backups[1].ToGTID != l.position().String() {
				t.Fatalf("%+v, %v", s, err)
			}
		}
		list()
		requests[i] = float64(c.manifests.Load() + c.others.Load())
		allocations[i] = testing.AllocsPerRun(1, list)

		// Each restore needs 10 segments. The other manifests find their ends, and the ends of the two files.
		base := n / 40 * 20
		for _, target := range []Target{{GTID: l[:base+10].position()}, {Before: l[base+10].GTID}} {
			c.manifests.Store(0)
			w.replays(target, fmt.Sprint("b", base), l[base:base+10])
			t.Logf("a restore of 10 among %d segments reads %d manifests", 2*n, c.manifests.Load())
			if c.manifests.Load() > 80 {
				t.Errorf("%+v reads %d of %d manifests", target, c.manifests.Load(), 2*n)
			}
		}
	}
	// Allocations stand in for the time of the processor, and may vary a little with the race detector. A walk for each backup gives 22 times as many.
	t.Logf("a listing makes %v requests and %v allocations", requests, allocations)
	if requests[1] > 10*requests[0] || allocations[1] > 12*allocations[0] {
		t.Error("ten times the segments cost more than ten times as much")
	}
}
