package backup

import (
	"context"
	"slices"
	"testing"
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
