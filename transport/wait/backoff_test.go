package wait

import (
	"math"
	"testing"
	"time"
)

func TestBackoffWithoutState(t *testing.T) {
	b, last := Backoff{Min: 3, Max: 20}, time.Duration(0)
	for n, want := range []time.Duration{3, 6, 12, 20, 20} {
		if last = b.After(last); last != want || b.At(n) != want {
			t.Errorf("pause %d: After gives %d and At %d, want %d", n, last, b.At(n), want)
		}
	}
	if got := b.At(math.MaxInt); got != b.Max {
		t.Errorf("a very late pause is %d, want %d", got, b.Max)
	}
}
