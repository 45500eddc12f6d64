package agents

import (
	"cmp"
	"context"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/zerokeeper/zero/cli/ctl/internal/app"
	"github.com/zerokeeper/zero/cli/ctl/internal/exit"
	"github.com/zerokeeper/zero/cli/ctl/internal/lookup"
	"github.com/zerokeeper/zero/cli/ctl/internal/printer"
	"github.com/zerokeeper/zero/cli/ctl/internal/text"
	"github.com/zerokeeper/zero/transport/api"
)

const trendColumns = 60

var (
	trendBars  = []rune("▁▂▃▄▅▆▇█")
	trendUnits = map[string]string{api.TrendLag: " s", api.TrendDisk: "%", api.TrendQueries: "/s", api.TrendFailed: "/s"}
)

// showTrends prints the past figures of a server and of its host group.
func showTrends(ctx context.Context, a *app.App, word string, since, until time.Time) error {
	request := api.TrendsRequest{Until: until, Seconds: int64(cmp.Or(until, a.Now()).Sub(since).Seconds())}
	if since.IsZero() || request.Seconds < 1 {
		return exit.Usagef("give a --since that is in the past, and earlier than any --until")
	}
	server, err := lookup.FindServer(ctx, a, "", word)
	if err != nil {
		return err
	}
	request.HostGroup = server.Group
	var answer api.TrendsAnswer
	if err := a.Conn.Read(ctx, api.TrendsRead, request, &answer); err != nil {
		return upgradeFor("keep past metrics", err)
	}
	answer.Trends = slices.DeleteFunc(answer.Trends, func(t api.Trend) bool { return t.Server != "" && t.Server != server.Address })
	if answer.Partial != "" {
		err = exit.Unhealthyf("values may be missing: %s", answer.Partial)
	}
	return a.Printer.Answer(printer.Output{JSON: answer, Err: err, Text: func(t *text.Writer) { trendsText(t, server.Group, answer) }})
}

func trendsText(t *text.Writer, group string, answer api.TrendsAnswer) {
	var rows [][]any
	for _, trend := range answer.Trends {
		if at := peakOf(trend.Values); at >= 0 {
			peak := *trend.Values[at]
			rows = append(rows, []any{
				cmp.Or(trend.Server, group), strings.TrimSpace(trend.Figure + " " + trend.Volume),
				strconv.FormatFloat(peak, 'f', -1, 64) + trendUnits[trend.Figure], clockOf(answer.Times[at]), bars(trend.Values, peak),
			})
		}
	}
	if len(rows) == 0 {
		t.Line("the keepers have no metrics for this period")
		return
	}
	period := clockOf(answer.Times[0]) + " TO " + clockOf(answer.Times[len(answer.Times)-1]+answer.StepS) + " UTC"
	t.Table([]string{"OF", "METRIC", "PEAK", "AT", period}, rows)
}

func clockOf(second int64) string { return time.Unix(second, 0).UTC().Format(time.DateTime) }

// peakOf returns the place of the highest value, or -1 if none is known.
func peakOf(values []*float64) int {
	at := -1
	for i, v := range values {
		if v != nil && (at < 0 || *v > *values[at]) {
			at = i
		}
	}
	return at
}

// bars draws the highest value of each column, from 0 to peak. A dot is unknown.
func bars(values []*float64, peak float64) string {
	line := slices.Repeat([]rune{'·'}, min(len(values), trendColumns))
	for i := range line {
		column := values[i*len(values)/len(line) : (i+1)*len(values)/len(line)]
		if at := peakOf(column); at >= 0 {
			line[i] = trendBars[int(math.Round(*column[at]/cmp.Or(peak, 1)*float64(len(trendBars)-1)))]
		}
	}
	return string(line)
}
