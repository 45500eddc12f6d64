package main

import (
	"strings"
	"testing"
	"time"
)

func TestOnlyUndisturbedWritesShowASlowMachine(t *testing.T) {
	for name, c := range map[string]struct {
		report report
		slow   bool
	}{
		"a fast demo":            {report{LatencyP50: 5}, false},
		"a slow demo":            {report{LatencyP50: 200}, true},
		"slow only in failovers": {report{LatencyP50: 200, undisturbed: []float64{4, 90, 5}}, false},
		"slow before kills too":  {report{LatencyP50: 200, undisturbed: []float64{80, 4, 90}}, true},
	} {
		var out strings.Builder
		c.report.every = every
		c.report.print(&out)
		if strings.Contains(out.String(), "too busy") != c.slow {
			t.Errorf("%s:%s", name, &out)
		}
	}
}

func TestTheLoadFitsTheMachine(t *testing.T) {
	for name, c := range map[string]struct {
		interval, median time.Duration
		halved           bool
	}{
		"an idle machine":           {every, every / 10, false},
		"no room to catch up":       {every, every * 3 / 4, true},
		"the same at half the rate": {2 * every, every * 3 / 4, false},
		"no write at all":           {every, 0, true},
		"the lowest rate":           {slowest, time.Minute, false},
	} {
		if got := tooFast(c.interval, c.median); got != c.halved {
			t.Errorf("%s: got %t", name, got)
		}
	}
}
