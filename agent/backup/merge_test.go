package backup

import (
	"context"
	"io"
	"slices"
	"testing"

	"github.com/hashicorp/go-hclog"

	"github.com/zerokeeper/zero/agent/backup/store"
)

// mergeFrom stores the segments from first on as one, even if there is only one.
func (c *chain) mergeFrom(ctx context.Context, f *logFile, first int) error {
	return c.merge(ctx, f, first, len(c.segments))
}

func TestMergeInTheMiddle(t *testing.T) {
	r := newRig(t)
	count := len(r.segments)
	r.is(r.chain.merge(t.Context(), r.file, 2, 6), nil)
	r.stock(count - 3)
	r.is(r.mergeSmall(t.Context(), r.file, 1), nil)
	r.stock(2)
}

// heldStore holds the upload of one object until outcome gives its result.
type heldStore struct {
	store.Store
	key     string
	outcome chan error
}

func (s heldStore) Put(ctx context.Context, key string, r io.Reader) error {
	if key == s.key {
		select {
		case err := <-s.outcome:
			if err != nil {
				return err
			}
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	return s.Store.Put(ctx, key, r)
}

func TestRoundsGoOnDuringAMerge(t *testing.T) {
	const merged = 6
	for _, tc := range []struct {
		name    string
		reload  bool // as after a rotation or an error
		failure error
	}{{name: "same chain"}, {name: "reloaded chain", reload: true}, {name: "failed upload", failure: io.ErrClosedPipe}} {
		t.Run(tc.name, func(t *testing.T) {
			r := newRig(t)
			small := slices.Clone(r.segments)
			for _, s := range small[merged:] {
				r.is(r.remove(t.Context(), s.object()), nil)
			}
			r.restart(r.data)
			whole := small[0]
			whole.To = small[merged-1].To
			held := heldStore{r.Store, r.dataKey(whole.object()), make(chan error)}
			r.Store = held
			c := &continuous{host: &host{Config: Config{Logger: hclog.NewNullLogger()}}, up: r.uploader, chains: map[string]*chain{r.file.id: r.chain}}
			var err error
			c.merge, err = r.startMerge(t.Context(), r.file, 0)
			r.is(err, nil)
			t.Cleanup(c.awaitMerge)

			for _, s := range small[merged:] {
				r.file.end = s.To
				if tc.reload {
					clear(c.chains)
				}
				if p, err := c.archive(t.Context(), r.file); err != nil || p.state != s.After || !p.untidy {
					t.Fatalf("a round during the merge: %+v, %v; want %s", p, err, s.After)
				}
			}
			held.outcome <- tc.failure
			c.awaitMerge()
			_, err = c.archive(t.Context(), r.file)
			r.is(err, tc.failure)
			if p, err := c.archive(t.Context(), r.file); err != nil || p.untidy {
				t.Fatalf("two rounds after the merge: %+v, %v", p, err)
			}
			want := len(small)
			if tc.failure == nil {
				want -= merged - 1
			}
			r.stock(want)
		})
	}
}

// mergedSizes returns the segments that continuous mode leaves of a file that grows by these bytes in each round.
func mergedSizes(rounds []int64) (sizes []int64) {
	var c chain
	var end int64
	merge := func(first int, due bool) {
		for ; due && first < len(c.segments); first++ {
			last := c.mergeEnd(first) - 1
			c.segments[first].To = c.segments[last].To
			c.segments = slices.Delete(c.segments, first+1, last+1)
		}
	}
	for _, bytes := range rounds {
		c.segments, c.unmerged, end = append(c.segments, Segment{From: end, To: end + bytes}), c.unmerged+1, end+bytes
		merge(c.mergeDue())
	}
	merge(c.closeDue())
	for _, s := range c.segments {
		sizes = append(sizes, s.To-s.From)
	}
	return sizes
}

func TestSegmentsMergeAtEveryRate(t *testing.T) {
	for _, file := range []int64{16 << 20, 100 << 20, 1 << 30} {
		for rate := int64(10_000); rate < min(file, segmentSize); rate += rate / 4 {
			sizes := mergedSizes(slices.Repeat([]int64{rate}, int(file/rate)))
			if int64(len(sizes)) > file/(regrowSize/2)+min(closeCount, closeSize/rate)+5 || slices.Max(sizes) > segmentSize {
				t.Errorf("%d bytes at %d a second leave %v", file, rate, sizes)
			}
		}
	}
	if got := mergedSizes([]int64{1, 2, 3, segmentSize}); !slices.Equal(got, []int64{6, segmentSize}) {
		t.Errorf("a burst leaves %v", got)
	}
}

// The busy archive in the tests of package full has such files.
func TestBusyFile(t *testing.T) {
	const rate = 2_314_815
	if got := mergedSizes(slices.Repeat([]int64{rate}, 465)); !slices.Equal(got, slices.Repeat([]int64{15 * rate}, 31)) {
		t.Error(got)
	}
}
