package agents

import (
	"slices"
	"strings"
	"testing"
)

func TestBarsKeepPeaksAndGaps(t *testing.T) {
	values := slices.Repeat([]*float64{new(0.0)}, 10*trendColumns)
	values[3] = new(9.0)
	clear(values[10:20])
	if got, want := bars(values, 9), "█·"+strings.Repeat("▁", trendColumns-2); got != want {
		t.Errorf("%s, want %s", got, want)
	}
}
