package monitor

import (
	"context"
	"encoding/csv"
	"errors"
	"fmt"
	"slices"
	"strconv"

	"github.com/spf13/cobra"

	"github.com/zerokeeper/zero/cli/ctl/internal/app"
	"github.com/zerokeeper/zero/cli/ctl/internal/command"
	"github.com/zerokeeper/zero/cli/ctl/internal/connection"
	"github.com/zerokeeper/zero/cli/ctl/internal/exit"
	"github.com/zerokeeper/zero/cli/ctl/internal/lists"
	"github.com/zerokeeper/zero/cli/ctl/internal/printer"
	"github.com/zerokeeper/zero/cli/ctl/internal/text"
	"github.com/zerokeeper/zero/cli/internal/view"
	"github.com/zerokeeper/zero/transport/api"
)

// itemHistory is the JSON of "monitor history".
type itemHistory struct {
	Item api.MonitorItem `json:"item"`
	api.HistoryReadAnswer
}

func historyCommand(a *app.App) *cobra.Command {
	var request api.HistoryReadRequest
	var asCSV bool
	var tail uint
	cmd := &cobra.Command{
		Use: "history HOST KEY", Short: "Draw or export the values of an item", Args: filledArgs(2, 2),
		Long: `Draws an item's numbers as a sparkline, and lists the newest values. Each column shows the value
farthest from the mean, so spikes and dips stay visible. A blank column has no value.
Without --since and --limit, the sparkline shows the newest 72 values.

JSON and CSV have all values up to --limit, oldest first. The exit code is 5 if values may be
missing, because too few keepers answered. Without a leader, add --consistency stale.`,
		Example: `  zeroctl monitor history db1 'system.cpu.load[all,avg1]' --since 6h
  zeroctl monitor history db1 agent.ping --since 2026-03-01 --until 2026-03-02 --csv`,
		RunE: func(cmd *cobra.Command, args []string) error {
			switch {
			case asCSV && a.Printer.Format == printer.JSON:
				return exit.Usagef("give either --csv or -o json")
			case request.Limit < 1:
				return exit.Usagef("--limit must be above 0")
			case !request.Before.IsZero() && !request.From.Before(request.Before):
				return exit.Usagef("--since must be earlier than --until")
			}
			if !asCSV && a.Printer.Format == printer.Table && request.From.IsZero() && !cmd.Flags().Changed("limit") {
				request.Limit = int(min(max(tail, sparkWidth), connection.MaxRows))
			}
			h, err := readHistory(cmd.Context(), a, args[0], args[1], request)
			if err != nil {
				return err
			}
			if h.More {
				a.Printer.Note("The output stops at the newest %s. A higher --limit includes older values.", view.Count(len(h.Values), "value", "values"))
			}
			if h.Partial != "" {
				err = exit.Unhealthyf("values may be missing: %s", h.Partial)
			}
			if asCSV {
				return errors.Join(writeCSV(a, h.Values), err)
			}
			return a.Printer.Answer(printer.Output{JSON: h, Err: err, Text: func(t *text.Writer) { historyText(t, h, tail) }})
		},
	}
	f := cmd.Flags()
	f.Func("since", "start `time`: an age such as 6h or 2d, a UTC time such as '2026-03-01 14:00', or RFC 3339", command.TimeSetter(a, &request.From))
	f.Func("until", "end `time`, exclusive; written like --since", command.TimeSetter(a, &request.Before))
	f.IntVar(&request.Limit, "limit", connection.MaxRows, "read at most this many of the newest values")
	f.UintVar(&tail, "tail", 10, "number of values in the table")
	f.BoolVar(&asCSV, "csv", false, "print CSV with the columns time, value and unsupported")
	return command.ConsistencyFlag(a, completeMonitor(a, cmd))
}

// readHistory pages backwards from the period's end.
func readHistory(ctx context.Context, a *app.App, host, key string, request api.HistoryReadRequest) (h itemHistory, err error) {
	items, _, err := monitorItems.read(ctx, a, api.MonitorListRequest{Host: host, Name: key})
	if err != nil {
		return h, err
	}
	if len(items) == 0 {
		return h, exit.BadInputf("host %q has no item %q; \"zeroctl monitor item list\" shows the items", host, key)
	}
	h.Item, h.Values, h.More = items[0], []api.HistoryValue{}, true
	for limit := request.Limit; h.More && len(h.Values) < limit; {
		var page api.HistoryReadAnswer
		request.Item, request.Limit = h.Item.ID, min(limit-len(h.Values), api.MaxHistoryPage)
		if err := a.Conn.Read(ctx, api.HistoryRead, request, &page); err != nil {
			return h, err
		}
		h.More = page.More
		if page.Partial != "" {
			h.Partial = page.Partial
		}
		if len(page.Values) == 0 {
			break
		}
		request.Before = page.Values[0].Time()
		slices.Reverse(page.Values)
		h.Values = append(h.Values, page.Values...)
	}
	slices.Reverse(h.Values)
	return h, nil
}

// writeCSV escapes control characters only for a terminal.
func writeCSV(a *app.App, values []api.HistoryValue) error {
	records := [][]string{{"time", "value", "unsupported"}}
	for _, v := range values {
		v.Value = csvCell(v.Value)
		if a.Streams.OutTTY {
			v.Value = text.Printable(v.Value, true)
		}
		records = append(records, []string{v.Time().Format("2006-01-02T15:04:05.000000000Z"), v.Value, strconv.FormatBool(v.Unsupported)})
	}
	if err := csv.NewWriter(a.Streams.Out).WriteAll(records); err != nil {
		return fmt.Errorf("write the answer: %w", err)
	}
	return nil
}

func historyText(t *text.Writer, h itemHistory, tail uint) {
	n := len(h.Values)
	if n == 0 {
		t.Line("%s %s: no values", h.Item.Host, h.Item.Key)
		return
	}
	t.Line("%s %s: %s from %s to %s UTC", h.Item.Host, h.Item.Key, view.Count(n, "value", "values"), text.Clock(h.Values[0].Time()), text.Clock(h.Values[n-1].Time()))
	if h.Item.ValueType == "float" || h.Item.ValueType == "unsigned" {
		drawSparkline(t, h.Values)
	}
	if tail == 0 {
		return
	}
	t.Line("")
	t.Table([]string{"TIME", "VALUE"}, lists.Map(h.Values[n-int(min(tail, uint(n))):], func(v api.HistoryValue) []any {
		if v.Unsupported {
			return []any{text.Clock(v.Time()), text.Cell{Text: "not supported: " + v.Value, Style: text.Bad}}
		}
		return []any{text.Clock(v.Time()), v.Value}
	}))
}
