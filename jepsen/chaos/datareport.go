package chaos

import (
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/zerokeeper/zero/jepsen/check"
)

// LossReport is what a measurement found for one build. Times are from the loss to the first acknowledged write on the new primary.
type LossReport struct {
	Build       string  `json:"build"`
	Kind        Loss    `json:"kind"`
	Count       int     `json:"count"`
	P50MS       float64 `json:"p50Ms"`
	P95MS       float64 `json:"p95Ms"`
	MostMS      float64 `json:"mostMs"`
	EachMS      []int64 `json:"eachMs"`            // sorted
	WaitP50MS   float64 `json:"longestWaitP50Ms"`  // of each loss's WaitMS
	WaitMostMS  float64 `json:"longestWaitMostMs"` // the same
	Writes      int     `json:"writes"`            // acknowledged
	InDoubt     int     `json:"inDoubt"`
	Aborted     int     `json:"aborted"`
	Lost        int     `json:"lost"` // acknowledged and gone: a run with any fails
	Keepers     int     `json:"keepers"`
	Proxies     int     `json:"proxies"`
	Databases   int     `json:"databases"`
	LeaseMS     int64   `json:"leaseMs"`
	RaftProfile string  `json:"raftProfile"`

	Losses []LossSteps `json:"losses"` // in order of occurrence
}

func (l *LossReport) summarize(writes []check.DBWrite) {
	acked := make([][]time.Duration, dataWriters)
	for _, w := range writes {
		switch w.Outcome {
		case check.OK:
			l.Writes++
			acked[w.Client] = append(acked[w.Client], w.Return)
		case check.Unknown:
			l.InDoubt++
		default:
			l.Aborted++
		}
	}
	var waits []int64
	for i := range l.Losses {
		loss := &l.Losses[i]
		for _, times := range acked {
			loss.WaitMS = max(loss.WaitMS, longestGap(times, loss.lost, loss.until).Milliseconds())
		}
		l.EachMS, waits = append(l.EachMS, loss.AckedMS), append(waits, loss.WaitMS)
	}
	slices.Sort(l.EachMS)
	slices.Sort(waits)
	at := func(sorted []int64, percent int) float64 { return float64(sorted[(len(sorted)-1)*percent/100]) }
	l.P50MS, l.P95MS, l.MostMS = at(l.EachMS, 50), at(l.EachMS, 95), at(l.EachMS, 100)
	l.WaitP50MS, l.WaitMostMS = at(waits, 50), at(waits, 100)
}

// longestGap returns the longest stretch between from and until that has none of the times.
func longestGap(times []time.Duration, from, until time.Duration) (longest time.Duration) {
	for _, at := range slices.Sorted(slices.Values(times)) {
		if at > from && at < until {
			longest, from = max(longest, at-from), at
		}
	}
	return max(longest, until-from)
}

// printLosses prints each build's figures, and the first build's ratios to the others.
func printLosses(out io.Writer, reports []*LossReport) {
	for _, l := range reports {
		fmt.Fprintf(out, "\nbuild %s: primary lost (%s) %d times; %d writes, %d in doubt, %d aborted, 0 lost\n",
			l.Build, l.Kind, l.Count, l.Writes, l.InDoubt, l.Aborted)
		fmt.Fprintf(out, "  first write acknowledged by another: p50 %.0f ms, p95 %.0f ms, most %.0f ms\n", l.P50MS, l.P95MS, l.MostMS)
		fmt.Fprintf(out, "  one client's longest wait: p50 %.0f ms, most %.0f ms\n", l.WaitP50MS, l.WaitMostMS)
		fmt.Fprintf(out, "  ms from the loss, in the middle: %s\n", middleSteps(l.Losses))
	}
	a := reports[0]
	for _, b := range reports[1:] {
		fmt.Fprintf(out, "\n%s : %s  first write p50 %.2f, p95 %.2f; one client's longest wait p50 %.2f, most %.2f\n",
			a.Build, b.Build, a.P50MS/b.P50MS, a.P95MS/b.P95MS, a.WaitP50MS/b.WaitP50MS, a.WaitMostMS/b.WaitMostMS)
	}
}
