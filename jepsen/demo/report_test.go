package main

import (
	"strings"
	"testing"
)

func TestOnlyUndisturbedWritesShowASlowMachine(t *testing.T) {
	for name, c := range map[string]struct {
		report report
		slow   bool
	}{
		"a fast demo":            {report{LatencyP50: 5}, false},
		"a slow demo":            {report{LatencyP50: 200}, true},
		"slow only in failovers": {report{LatencyP50: 200, beforeKills: []float64{4, 90, 5}}, false},
		"slow before kills too":  {report{LatencyP50: 200, beforeKills: []float64{80, 4, 90}}, true},
	} {
		var out strings.Builder
		if c.report.print(&out); strings.Contains(out.String(), "DID NOT KEEP UP") != c.slow {
			t.Errorf("%s:%s", name, &out)
		}
	}
}
