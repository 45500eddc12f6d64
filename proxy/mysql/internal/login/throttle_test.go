package login

import (
	"net/netip"
	"slices"
	"testing"
	"time"
)

func TestPenaltiesGrowAndAreBounded(t *testing.T) {
	var f Throttle
	now, source := time.Now(), netip.MustParseAddr("192.0.2.1")
	var got []time.Duration
	for range 12 {
		penalty, done := f.Add(source, now)
		done()
		got = append(got, penalty/time.Millisecond)
	}
	if want := []time.Duration{0, 0, 0, 0, 0, 100, 200, 400, 800, 1600, 2000, 2000}; !slices.Equal(got, want) {
		t.Errorf("penalties of %d ms, want %d", got, want)
	}
	for i := range 100 {
		if penalty, _ := f.Add(source, now); (penalty > 0) != (i < maxPenalized) {
			t.Fatalf("with %d refusals waiting, the next waits %v", i, penalty)
		}
	}
	if penalty, _ := f.Add(source, now.Add(forgetAfter)); penalty != 0 {
		t.Errorf("%v after a quiet minute", penalty)
	}
	for i := range 3 * maxSources {
		if penalty, _ := f.Add(netip.AddrFrom4([4]byte{10, 0, byte(i >> 8), byte(i)}), now); penalty != 0 {
			t.Fatalf("a new source waits %v", penalty)
		}
	}
	if len(f.sources) != maxSources {
		t.Errorf("%d sources are remembered", len(f.sources))
	}
}
