package monitor

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/zerokeeper/zero/cli/ctl/internal/app"
	"github.com/zerokeeper/zero/cli/ctl/internal/command"
	"github.com/zerokeeper/zero/cli/ctl/internal/complete"
	"github.com/zerokeeper/zero/cli/ctl/internal/connection"
	"github.com/zerokeeper/zero/cli/ctl/internal/lists"
	"github.com/zerokeeper/zero/cli/ctl/internal/printer"
	"github.com/zerokeeper/zero/cli/ctl/internal/text"
	"github.com/zerokeeper/zero/transport/api"
)

// monitorList reads and shows the objects of one kind.
type monitorList[T any] struct {
	kind, member string // in the request, and in the JSON output
	pick         func(api.MonitorListAnswer) []T
	header       string // an underscore joins the words of one column
	row          func(T) []any
}

// read also returns the keepers whose contacts are missing.
func (l monitorList[T]) read(ctx context.Context, a *app.App, filter api.MonitorListRequest) (rows []T, silent []string, err error) {
	rows, err = connection.Pages(ctx, 0, func(ctx context.Context, page api.Page) ([]T, string, error) {
		var answer api.MonitorListAnswer
		filter.Kind, filter.Page = l.kind, page
		err := a.Conn.Read(ctx, api.MonitorList, filter, &answer)
		if len(answer.Silent) > 0 {
			silent = answer.Silent
		}
		return l.pick(answer), answer.Next, err
	})
	return rows, silent, err
}

func (l monitorList[T]) names(host string, name func(T) string) complete.Source {
	return func(ctx context.Context, a *app.App) ([]string, error) {
		rows, _, err := l.read(ctx, a, api.MonitorListRequest{Host: host})
		return lists.Map(rows, name), err
	}
}

// command makes a list command. A filter is "proxy" or "host".
func (l monitorList[T]) command(a *app.App, use, short string, filters ...string) *cobra.Command {
	var filter api.MonitorListRequest
	cmd := &cobra.Command{Use: use, Short: short, Args: cobra.NoArgs, RunE: func(cmd *cobra.Command, _ []string) error {
		rows, silent, err := l.read(cmd.Context(), a, filter)
		if err != nil {
			return err
		}
		answer := map[string]any{l.member: rows}
		if len(silent) > 0 {
			answer["silent"] = silent
			a.Printer.Note("The list lacks the contacts of these keepers, which did not answer: %s.", strings.Join(silent, ", "))
		}
		header := lists.Map(strings.Fields(l.header), strings.NewReplacer("_", " ").Replace)
		return a.Printer.Answer(printer.Output{JSON: answer, Text: func(t *text.Writer) { t.Table(header, lists.Map(rows, l.row)) }})
	}}
	fields := map[string]*string{"proxy": &filter.Proxy, "host": &filter.Host}
	for _, name := range filters {
		cmd.Flags().StringVar(fields[name], name, "", "only this "+name)
	}
	return command.ConsistencyFlag(a, completeMonitor(a, cmd))
}

var monitorProxies = monitorList[api.MonitorProxyView]{
	api.MonitorKindProxy, "proxies", func(l api.MonitorListAnswer) []api.MonitorProxyView { return l.Proxies },
	"NAME MODE ADDRESS SUBJECT COMMANDS HOSTS VERSION SEEN KEEPER BACKLOG LAST_ERROR",
	func(p api.MonitorProxyView) []any {
		mode, c := "active", p.Contact
		if p.Address != "" {
			mode = "passive"
		}
		return []any{p.Name, mode, cmp.Or(p.Address, strings.Join(p.Allow, ",")), p.Subject, text.YesNo(p.Commands), p.Hosts,
			c.Version, text.Clock(c.Seen), c.Keeper, secondsText(int(c.BacklogS)), lastErrorCell(c)}
	},
}

// lastErrorCell dims an error once the proxy has been served for another minute.
func lastErrorCell(c api.MonitorContact) text.Cell {
	switch message := text.Clock(c.ErrorAt) + " " + c.Error; {
	case c.Error == "":
		return text.Cell{}
	case c.Seen.Sub(c.ErrorAt) > time.Minute:
		return text.Cell{Text: message, Style: text.Weak}
	default:
		return text.Cell{Text: message, Style: text.Bad}
	}
}

var monitorHosts = monitorList[api.MonitorHostView]{
	api.MonitorKindHost, "hosts", func(l api.MonitorListAnswer) []api.MonitorHostView { return l.Hosts },
	"NAME PROXY ADDRESS ALLOW SERVER ITEMS STATE",
	func(h api.MonitorHostView) []any {
		return []any{h.Name, h.Proxy, h.Address, strings.Join(h.Allow, ","), h.Datasource, h.Items, availabilityCell(h)}
	},
}

var monitorAvailability = monitorList[api.MonitorHostView]{
	api.MonitorKindHost, "hosts", monitorHosts.pick, "HOST PROXY ADDRESS STATE SINCE ERROR",
	func(h api.MonitorHostView) []any {
		return []any{h.Name, h.Proxy, h.Address, availabilityCell(h), text.Clock(h.Since), h.Error}
	},
}

func availabilityCell(h api.MonitorHostView) text.Cell {
	switch {
	case h.Disabled:
		return text.Cell{Text: "disabled", Style: text.Weak}
	case h.Proxy == "" || h.Address == "":
		return text.Cell{Text: "not polled", Style: text.Weak}
	case h.Availability == "unavailable":
		return text.Cell{Text: h.Availability, Style: text.Bad}
	}
	return text.Cell{Text: h.Availability}
}

var monitorItems = monitorList[api.MonitorItem]{
	api.MonitorKindItem, "items", func(l api.MonitorListAnswer) []api.MonitorItem { return l.Items },
	"HOST KEY ID TYPE VALUE EVERY ENABLED STEPS BY",
	func(i api.MonitorItem) []any {
		steps := lists.Map(i.Steps, func(s api.MonitorStep) string { return s.Type })
		return []any{i.Host, i.Key, i.ID, i.Type, i.ValueType, secondsText(i.DelayS), text.YesNo(!i.Disabled), strings.Join(steps, ","), i.By}
	},
}

var monitorMacros = monitorList[api.MonitorMacro]{
	api.MonitorKindMacro, "macros", func(l api.MonitorListAnswer) []api.MonitorMacro { return l.Macros },
	"HOST NAME SECRET VALUE",
	func(m api.MonitorMacro) []any { return []any{m.Host, m.Name, m.Secret, m.Value} },
}

var monitorRules = monitorList[api.MonitorRule]{
	api.MonitorKindRule, "rules", func(l api.MonitorListAnswer) []api.MonitorRule { return l.Rules },
	"NAME PROXY RANGE EVERY CHECKS",
	func(r api.MonitorRule) []any {
		checks := lists.Map(r.Checks, func(c api.MonitorCheck) string { return strings.TrimRight(c.Type+":"+c.Ports+":"+c.Key, ":") })
		return []any{r.Name, r.Proxy, r.Range, secondsText(r.DelayS), strings.Join(checks, " ")}
	},
}

var monitorRegistrations = monitorList[api.MonitorRegistration]{
	api.MonitorKindRegistration, "registrations", func(l api.MonitorListAnswer) []api.MonitorRegistration { return l.Registrations },
	"HOST PROXY IP PORT DNS ADDED SINCE METADATA",
	func(r api.MonitorRegistration) []any {
		return []any{r.Host, r.Proxy, r.IP, r.Port, r.DNS, text.YesNo(r.Known), text.Clock(r.Since), r.Metadata}
	},
}

var monitorDiscoveries = monitorList[api.MonitorDiscovery]{
	api.MonitorKindDiscovery, "discoveries", func(l api.MonitorListAnswer) []api.MonitorDiscovery { return l.Discoveries },
	"RULE PROXY IP DNS CHECK PORT UP SINCE VALUE",
	func(d api.MonitorDiscovery) []any {
		return []any{d.Rule, d.Proxy, d.IP, d.DNS, d.Check, text.Count(d.Port), text.YesNo(d.Up), text.Clock(d.Since), d.Value}
	},
}

var monitorUnknown = monitorList[api.MonitorContact]{
	api.MonitorKindUnknown, "unknown", func(l api.MonitorListAnswer) []api.MonitorContact { return l.Unknown },
	"KIND NAME FROM KEEPER REQUESTS SEEN CAUSE",
	func(c api.MonitorContact) []any {
		// The quotes reveal a stray space in the caller's configuration.
		return []any{c.Kind, fmt.Sprintf("%q", c.Name), c.Peer, c.Keeper, c.Requests, text.Clock(c.Seen), c.Error}
	},
}

var monitorTasks = monitorList[api.MonitorTask]{
	api.MonitorKindTask, "tasks", func(l api.MonitorListAnswer) []api.MonitorTask { return l.Tasks },
	"ID CREATED BY FROM HOST STATE VIA TASK",
	func(t api.MonitorTask) []any {
		return []any{t.ID, text.Clock(t.Created), t.By, t.From, t.Host, t.State, t.Via, cmp.Or(t.Command, "check "+t.Key)}
	},
}
