package bench

import (
	"math"
	"testing"
	"time"
)

// Every latency lies in its bucket, and the bucket's top is near it.
func TestBuckets(t *testing.T) {
	last := -1
	for _, ns := range []uint64{0, 1, 63, 64, 127, 128, 129, 255, 256, 1e3, 1e6, 999_999_937, 1e9, 1e12, math.MaxInt64} {
		b := bucketOf(ns)
		top := uint64(topOf(b))
		if b < last || b >= buckets || top < ns || float64(top-ns) > float64(ns)/subBuckets {
			t.Errorf("%d ns is in bucket %d, up to %d ns", ns, b, top)
		}
		if b > 0 && uint64(topOf(b-1)) >= ns {
			t.Errorf("%d ns is in bucket %d, but the one before goes to %d", ns, b, topOf(b-1))
		}
		last = b
	}
}

func TestQuantiles(t *testing.T) {
	h := new(Histogram)
	if h.Quantile(0.5) != 0 || h.Mean() != 0 || len(h.Bars()) != 0 {
		t.Errorf("an empty histogram says %v, %v, %v", h.Quantile(0.5), h.Mean(), h.Bars())
	}
	for i := 1; i <= 1000; i++ {
		h.Add(time.Duration(i) * time.Microsecond)
	}
	for q, want := range map[float64]time.Duration{0: time.Microsecond, 0.5: 500 * time.Microsecond, 0.99: 990 * time.Microsecond, 1: time.Millisecond} {
		if got := h.Quantile(q); got < want || got > want+want/subBuckets {
			t.Errorf("quantile %v is %v, want %v and a little", q, got, want)
		}
	}
	if got, want := h.Mean(), 500500*time.Nanosecond; got != want {
		t.Errorf("the mean is %v, want %v", got, want)
	}
	var sum uint64
	before := 0.0
	for _, bar := range h.Bars() {
		sum += bar.Count
		if bar.LeMS <= before {
			t.Errorf("bars do not rise: %v", h.Bars())
		}
		before = bar.LeMS
	}
	if sum != 1000 || before < 1 || before > 1.1 {
		t.Errorf("%d of 1000 are in the bars up to %v ms", sum, before)
	}
}
