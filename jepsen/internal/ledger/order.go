package main

import (
	"cmp"
	"fmt"
	"hash/crc32"
	"io"
	"maps"
	"slices"
	"time"
)

// longestRow lets at least two rows fit into half an hour.
const longestRow = 15 * time.Minute

// inTurn returns the failed rows, then the new ones, then the oldest.
func (l ledger) inTurn(now time.Time) []*row {
	urgency := map[result]int{failed: 2, unrun: 1}
	age := func(r *row) float64 { return now.Sub(r.ran).Seconds() * float64(r.aging) }
	// In the order of their names, new rows would give many runs to a single feature.
	mixed := func(r *row) uint32 { return crc32.ChecksumIEEE([]byte(r.name)) }
	return slices.SortedFunc(maps.Values(l), func(a, b *row) int {
		return cmp.Or(cmp.Compare(urgency[b.result], urgency[a.result]), cmp.Compare(age(b), age(a)), cmp.Compare(mixed(a), mixed(b)))
	})
}

// summarize prints the rows that need work, the counts by result, and the oldest result.
func (l ledger) summarize(out io.Writer) {
	counts, never := map[result]int{}, 0
	var oldest *row
	for _, name := range slices.Sorted(maps.Keys(l)) {
		r := l[name]
		counts[r.result]++
		if r.passed == none {
			never++
		}
		if r.result == failed {
			fmt.Fprintf(out, "ledger: mend %s: export ZERO_SEED=%s; %s\n", name, r.seed, r.command)
		}
		if r.took() > longestRow {
			fmt.Fprintf(out, "ledger: split %s, which took %v\n", name, r.took())
		}
		if r.result != unrun && (oldest == nil || r.ran.Before(oldest.ran)) {
			oldest = r
		}
	}
	fmt.Fprintf(out, "ledger: %d rows, of which %d have never passed; by last result:", len(l), never)
	for _, each := range results {
		fmt.Fprintf(out, " %s=%d", each, counts[each])
	}
	fmt.Fprintln(out)
	if oldest != nil {
		fmt.Fprintf(out, "ledger: the oldest result is of %s, from %s\n", oldest.name, oldest.ran.Format(time.DateOnly))
	}
}
