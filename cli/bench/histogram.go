package bench

import (
	"math/bits"
	"sync/atomic"
	"time"
)

// A histogram covers every duration with subBuckets buckets per power of two. Its relative precision is
// 1/subBuckets.
const (
	subBits    = 6
	subBuckets = 1 << subBits
	buckets    = (64 - subBits) * subBuckets
)

// Histogram counts latencies in nanoseconds, in a fixed 30 KiB or so. It is safe for concurrent use.
type Histogram struct {
	counts [buckets]atomic.Uint64
	sum    atomic.Uint64
}

// bucketOf returns a latency's bucket. Latencies below subBuckets ns are exact.
func bucketOf(ns uint64) int {
	shift := max(bits.Len64(ns)-subBits-1, 0)
	return shift*subBuckets + int(ns>>shift)
}

// topOf is the longest latency of a bucket.
func topOf(bucket int) time.Duration {
	if bucket < 2*subBuckets {
		return time.Duration(bucket)
	}
	shift := bucket/subBuckets - 1
	return time.Duration((uint64(bucket-shift*subBuckets+1) << shift) - 1)
}

// Add counts a latency. A negative latency counts as 0.
func (h *Histogram) Add(latency time.Duration) {
	ns := uint64(max(latency, 0))
	h.counts[bucketOf(ns)].Add(1)
	h.sum.Add(ns)
}

// Count is the number of latencies so far.
func (h *Histogram) Count() uint64 {
	var n uint64
	for i := range h.counts {
		n += h.counts[i].Load()
	}
	return n
}

// Quantile returns the q-quantile, for q from 0 to 1. An empty histogram returns 0.
func (h *Histogram) Quantile(q float64) time.Duration {
	total := h.Count()
	if total == 0 {
		return 0
	}
	rank := min(max(uint64(q*float64(total)+0.5), 1), total)
	var seen uint64
	for i := range h.counts {
		if seen += h.counts[i].Load(); seen >= rank {
			return topOf(i)
		}
	}
	return topOf(buckets - 1)
}

// Mean is the average latency; 0 when there are none.
func (h *Histogram) Mean() time.Duration {
	n := h.Count()
	if n == 0 {
		return 0
	}
	return time.Duration(h.sum.Load() / n)
}

// Bar counts the latencies above the previous Bar's LeMS and up to its own.
type Bar struct {
	LeMS  float64 `json:"le_ms"`
	Count uint64  `json:"count"`
}

// Bars groups the latencies by powers of two, without leading or trailing empty bars.
func (h *Histogram) Bars() []Bar {
	var bars []Bar
	empty := 0
	for from, to := 0, 2*subBuckets; from < buckets; from, to = to, to+subBuckets {
		var n uint64
		for i := from; i < to; i++ {
			n += h.counts[i].Load()
		}
		if n == 0 && len(bars) == 0 {
			continue
		}
		bars = append(bars, Bar{LeMS: millis(topOf(to - 1)), Count: n})
		empty++
		if n > 0 {
			empty = 0
		}
	}
	return bars[:len(bars)-empty]
}

func millis(d time.Duration) float64 { return float64(d) / float64(time.Millisecond) }
