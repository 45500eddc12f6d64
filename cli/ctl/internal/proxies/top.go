package proxies

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/zerokeeper/zero/cli/ctl/internal/app"
	"github.com/zerokeeper/zero/cli/ctl/internal/connection"
	"github.com/zerokeeper/zero/cli/ctl/internal/exit"
	"github.com/zerokeeper/zero/cli/ctl/internal/printer"
	"github.com/zerokeeper/zero/cli/ctl/internal/text"
	"github.com/zerokeeper/zero/cli/internal/view"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/wait"
)

type topFlags struct {
	Choice
	group, sort string
	limit       int
	window      time.Duration
	full        bool
}

// TopDigest is a statement on all proxies of its cluster.
type TopDigest struct {
	Cluster string `json:"cluster"`
	api.QueryDigest
}

// TopAnswer is the output of "proxy top".
type TopAnswer struct {
	Digests  []TopDigest      `json:"digests"`
	Total    api.QueryFigures `json:"total"`     // of all statements, listed or not
	Unlisted uint64           `json:"displaced"` // calls whose statement has lost its row
	Proxies  []string         `json:"proxies"`   // that are counted
	Silent   []Silent         `json:"unanswered"`
}

func topCommand(a *app.App) *cobra.Command {
	var f topFlags
	cmd := &cobra.Command{
		Use: "top", Short: "Show the statements that take the most time", Args: cobra.NoArgs,
		Long: `Shows statements without their literals, summed over the proxies. The metrics count from
each proxy's start, or with --for during that time. If a proxy does not answer, the command
names it and exits with 5.`,
		Example: "  zeroctl proxy top --for 10s\n  zeroctl proxy top --group orders --sort errors --full",
		RunE:    func(cmd *cobra.Command, _ []string) error { return top(cmd.Context(), a, f) },
	}
	f.Choice.declare(cmd)
	cmd.Flags().StringVar(&f.group, "group", "", "only this host group")
	cmd.Flags().StringVar(&f.sort, "sort", "time", "order: "+view.DigestOrders)
	cmd.Flags().IntVar(&f.limit, "limit", 20, "most statements to show")
	cmd.Flags().DurationVar(&f.window, "for", 0, "watch for this long, and count only that time")
	cmd.Flags().BoolVar(&f.full, "full", false, "do not shorten statements")
	return cmd
}

func (c *Choice) declare(cmd *cobra.Command) {
	cmd.Flags().StringVar(&c.cluster, "cluster", "", "only the proxies of this cluster")
	cmd.Flags().StringVar(&c.proxy, "proxy", "", "only this proxy")
}

func top(ctx context.Context, a *app.App, f topFlags) error {
	order := view.DigestOrder(f.sort)
	switch {
	case order == nil:
		return exit.Usagef("--sort %q: want %s", f.sort, view.DigestOrders)
	case f.limit < 1 || f.window < 0:
		return exit.Usagef("--limit must be at least 1, and --for must not be negative")
	}
	now, err := CountedSoFar(ctx, a.Conn.Reader(), f.Choice)
	if err == nil && f.window > 0 {
		before := now
		done := a.Printer.Progress("watching for %s", f.window)
		wait.Sleep(ctx, f.window)
		done()
		if now, err = CountedSoFar(ctx, a.Conn.Reader(), f.Choice); err == nil {
			now.Subtract(before)
		}
	}
	if err != nil {
		return err
	}
	top := now.Merged(f.group)
	slices.SortFunc(top.Digests, func(x, y TopDigest) int { return order(x.QueryDigest, y.QueryDigest) })
	top.Digests = top.Digests[:min(len(top.Digests), f.limit)]
	return a.Printer.Answer(printer.Output{JSON: top, Text: func(t *text.Writer) { topTable(t, top, f.full) }, Err: incomplete(top.Silent)})
}

// DigestTables is what the proxies had counted at one time.
type DigestTables struct {
	proxies []api.Proxy
	tables  []*api.ProxyDigestsAnswer // by index in proxies; nil: unknown
	silent  []Silent
}

// CountedSoFar reads the digest tables of the chosen proxies.
func CountedSoFar(ctx context.Context, fr connection.Reader, choice Choice) (c DigestTables, err error) {
	if c.proxies, err = chosenProxies(ctx, fr, choice); err != nil {
		return c, err
	}
	c.tables, c.silent, err = askEach(ctx, fr, c.proxies, func(key string, read pageReader) (*api.ProxyDigestsAnswer, error) {
		var all api.ProxyDigestsAnswer
		for from := 0; ; {
			var page api.ProxyDigestsAnswer
			switch err := read(api.ProxyDigests, api.ProxyDigestsRequest{Proxy: key, From: from}, &page); {
			case err != nil:
				return nil, err
			case page.Unanswered != "":
				return nil, errors.New(page.Unanswered)
			case from > 0 && page.Process != all.Process:
				return nil, errors.New("it restarted while it answered")
			}
			all.Process, all.Digests = page.Process, append(all.Digests, page.Digests...)
			addFigures(&all.Displaced, page.Displaced)
			if from = page.Next; from == 0 {
				return &all, nil
			}
		}
	})
	return c, err
}

// Subtract leaves what was counted since before. A process that has started since counts whole.
func (c *DigestTables) Subtract(before DigestTables) {
	earlier := map[string]*api.ProxyDigestsAnswer{}
	for _, table := range before.tables {
		if table != nil {
			earlier[table.Process] = table
		}
	}
	for i, table := range c.tables {
		if table == nil {
			continue
		}
		if was := earlier[table.Process]; was != nil {
			delete(earlier, table.Process)
			subtractTable(table, was)
		} else if j := slices.IndexFunc(before.silent, func(s Silent) bool { return s.Proxy == c.proxies[i].ID }); j >= 0 {
			c.tables[i], c.silent = nil, append(c.silent, before.silent[j])
		}
	}
	for i, table := range before.tables {
		id := before.proxies[i].ID
		if table != nil && earlier[table.Process] != nil && !slices.ContainsFunc(c.silent, func(s Silent) bool { return s.Proxy == id }) {
			c.silent = append(c.silent, Silent{id, "a process of it ended meanwhile"})
		}
	}
}

func subtractTable(table, was *api.ProxyDigestsAnswer) {
	rows := make(map[uint64]api.QueryFigures, len(was.Digests))
	for _, d := range was.Digests {
		rows[d.Serial] = d.QueryFigures
	}
	for i := range table.Digests {
		d := &table.Digests[i]
		d.QueryFigures = figuresSince(d.QueryFigures, rows[d.Serial])
		delete(rows, d.Serial)
	}
	for _, displaced := range rows { // their earlier calls have moved to the remainder
		addFigures(&was.Displaced, displaced)
	}
	table.Displaced = figuresSince(table.Displaced, was.Displaced)
}

// figuresSince is is - was. The longest time is known only if it rose, and is 0 otherwise.
func figuresSince(is, was api.QueryFigures) api.QueryFigures {
	less := func(a, b uint64) uint64 { return a - min(a, b) }
	if is.MaxUS <= was.MaxUS {
		is.MaxUS = 0
	}
	return api.QueryFigures{Calls: less(is.Calls, was.Calls), Errors: less(is.Errors, was.Errors), Rows: less(is.Rows, was.Rows),
		Affected: less(is.Affected, was.Affected), TotalUS: less(is.TotalUS, was.TotalUS), MaxUS: is.MaxUS}
}

func addFigures(sum *api.QueryFigures, f api.QueryFigures) {
	*sum = api.QueryFigures{Calls: sum.Calls + f.Calls, Errors: sum.Errors + f.Errors, Rows: sum.Rows + f.Rows,
		Affected: sum.Affected + f.Affected, TotalUS: sum.TotalUS + f.TotalUS, MaxUS: max(sum.MaxUS, f.MaxUS)}
}

// Merged sums the proxies' tables. Displaced calls have no host group, so a group's total lacks them.
func (c *DigestTables) Merged(group string) TopAnswer {
	top := TopAnswer{Digests: []TopDigest{}, Proxies: []string{}, Silent: c.silent}
	places := map[[3]string]int{}
	for i, table := range c.tables {
		if table == nil {
			continue
		}
		p := c.proxies[i]
		top.Proxies, top.Unlisted = append(top.Proxies, p.ID), top.Unlisted+table.Displaced.Calls
		if group == "" {
			addFigures(&top.Total, table.Displaced)
		}
		for _, d := range table.Digests {
			if d.Calls == 0 || group != "" && d.HostGroup != group {
				continue
			}
			addFigures(&top.Total, d.QueryFigures)
			key := [3]string{p.Cluster, d.HostGroup, d.ID}
			if at, ok := places[key]; ok {
				addFigures(&top.Digests[at].QueryFigures, d.QueryFigures)
				continue
			}
			d.Serial = 0
			places[key], top.Digests = len(top.Digests), append(top.Digests, TopDigest{p.Cluster, d})
		}
	}
	return top
}

func topTable(t *text.Writer, top TopAnswer, full bool) {
	if len(top.Proxies) == 0 {
		return // nothing is known
	}
	t.Line("%d calls and %d errors in %s, on %s", top.Total.Calls, top.Total.Errors, view.Micros(top.Total.TotalUS), view.Count(len(top.Proxies), "proxy", "proxies"))
	if top.Unlisted > 0 {
		t.Line("%d calls belong to rare statements that have lost their rows", top.Unlisted)
	}
	rows := make([][]any, len(top.Digests))
	for i, d := range top.Digests {
		longest := ""
		if d.MaxUS > 0 {
			longest = view.Micros(d.MaxUS)
		}
		rows[i] = []any{d.ID, d.HostGroup, view.Micros(d.TotalUS), fmt.Sprintf("%.0f%%", 100*float64(d.TotalUS)/float64(max(top.Total.TotalUS, 1))), d.Calls,
			view.Micros(d.TotalUS / d.Calls), longest, d.Errors, d.Rows + d.Affected, d.User, shortened(d.Text, full)}
	}
	t.Table([]string{"DIGEST", "GROUP", "TIME", "SHARE", "CALLS", "MEAN", "MAX", "ERRORS", "ROWS", "USER", "STATEMENT"}, rows)
}

// Clone returns a copy that Subtract may change.
func (c *DigestTables) Clone() DigestTables {
	out := DigestTables{proxies: c.proxies, tables: slices.Clone(c.tables), silent: slices.Clone(c.silent)}
	for i, table := range out.tables {
		if table != nil {
			out.tables[i] = new(*table)
			out.tables[i].Digests = slices.Clone(table.Digests)
		}
	}
	return out
}
