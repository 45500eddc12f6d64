package benchmark

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/zerokeeper/zero/cli/bench"
	"github.com/zerokeeper/zero/cli/ctl/internal/app"
	"github.com/zerokeeper/zero/cli/ctl/internal/text"
)

// liveLine returns a function that draws the progress line, or nil without a terminal.
func liveLine(a *app.App) func(bench.Progress) {
	if !a.Streams.ErrTTY {
		return nil
	}
	return func(p bench.Progress) {
		if !p.Warm {
			fmt.Fprintf(a.Streams.Err, "\r\x1b[Kwarming up … %.0f s", p.Left.Seconds())
			return
		}
		fmt.Fprintf(a.Streams.Err, "\r\x1b[K%.0f a second, p50 %s, p99 %s, %d errors … %.0f s", p.Ops,
			fine(ms(p.P50)), fine(ms(p.P99)), p.Errors, p.Left.Seconds())
	}
}

func ms(d time.Duration) float64 { return float64(d) / float64(time.Millisecond) }

// fine formats a latency with about three significant digits.
func fine(ms float64) string {
	switch {
	case ms < 10:
		return fmt.Sprintf("%.2f ms", ms)
	case ms < 100:
		return fmt.Sprintf("%.1f ms", ms)
	}
	return fmt.Sprintf("%.0f ms", ms)
}

// barWidth is the longest bar of a histogram, in characters.
const barWidth = 50

func benchText(t *text.Writer, r *bench.Report) {
	t.Line("%d clients, values of %d bytes, %d keys, %.3g s", r.Clients, r.Size, r.Keys, r.Seconds)
	rows := make([][]any, 0, 2)
	results := []struct {
		name string
		*bench.Result
	}{{"put", r.Put}, {"get", r.Get}, {"event", r.Watch}}
	for _, b := range results {
		if b.Result != nil {
			rows = append(rows, []any{b.name, fmt.Sprintf("%.0f", b.Ops), fine(b.MeanMS), fine(b.P50MS), fine(b.P90MS), fine(b.P99MS), fine(b.P999MS), fine(b.MaxMS)})
		}
	}
	t.Table([]string{"", "a second", "mean", "p50", "p90", "p99", "p99.9", "max"}, rows)
	for _, b := range results {
		if b.Result == nil || b.Count == 0 {
			continue
		}
		t.Title(b.name + ", latencies up to")
		most := slices.MaxFunc(b.Histogram, func(x, y bench.Bar) int { return int(int64(x.Count) - int64(y.Count)) }).Count
		for _, bar := range b.Histogram {
			line := fmt.Sprintf("%10s  %5.1f %%  %s", fine(bar.LeMS), 100*float64(bar.Count)/float64(b.Count), strings.Repeat("#", int(bar.Count*barWidth/most)))
			t.Line("%s", strings.TrimRight(line, " "))
		}
	}
	if len(r.Errors) > 0 {
		t.Title("errors")
		for _, kind := range slices.Sorted(maps.Keys(r.Errors)) {
			t.Line("%8d  %s", r.Errors[kind], kind)
		}
	}
}
