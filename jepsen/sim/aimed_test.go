package sim

import (
	"slices"
	"strings"
	"testing"
	"time"
)

// Each schedule that aims comes to its point, and the product stands it.
func TestAimed(t *testing.T) {
	if testing.Short() {
		t.Skip("searches up to 60 seeds for each fault: runs without -short")
	}
	const limit = 60 // seeds; a schedule needs three or five nodes, or a remote one
	for _, kind := range []faultKind{backlog, strand, lateRead, halfVote} {
		t.Run(string(kind), func(t *testing.T) {
			for n := range uint64(limit) {
				r := Run(t, *seed+n, Options{Chaos: 5 * time.Second, faults: []fault{{at: 100 * time.Millisecond, kind: kind, target: theLeader, other: int(n), length: time.Second}}})
				if len(r.Violations) > 0 {
					t.Fatal(r)
				}
				if slices.ContainsFunc(r.Trace, func(line string) bool { return strings.HasSuffix(line, hitLine+string(kind)) }) {
					return
				}
			}
			t.Errorf("in %d runs it never came to its point", limit)
		})
	}
}
