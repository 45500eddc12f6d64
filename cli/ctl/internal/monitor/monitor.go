package monitor

import (
	"cmp"
	"context"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/zerokeeper/zero/cli/ctl/internal/app"
	"github.com/zerokeeper/zero/cli/ctl/internal/command"
	"github.com/zerokeeper/zero/cli/ctl/internal/complete"
	"github.com/zerokeeper/zero/cli/ctl/internal/exit"
	"github.com/zerokeeper/zero/cli/ctl/internal/lists"
	"github.com/zerokeeper/zero/cli/ctl/internal/printer"
	"github.com/zerokeeper/zero/cli/ctl/internal/text"
	"github.com/zerokeeper/zero/cli/internal/view"
	"github.com/zerokeeper/zero/transport/api"
)

// Command is "zeroctl monitor".
func Command(a *app.App) *cobra.Command {
	return command.Parent("monitor", "Zabbix proxies, hosts, items and their values",
		command.Parent("proxy", "The Zabbix proxies that report to the keepers", addCommand(a, proxyForm),
			monitorProxies.command(a, "list", "List the Zabbix proxies and their last contact"),
			removeCommand(a, api.MonitorKindProxy, "NAME", "Remove a Zabbix proxy that has no hosts and no rules")),
		command.Parent("host", "The monitored hosts", addCommand(a, hostForm), importCommand(a, hostForm),
			monitorHosts.command(a, "list", "List the monitored hosts", "proxy"),
			removeCommand(a, api.MonitorKindHost, "HOST", "Remove a host with its items and macros; their values become unreadable")),
		command.Parent("item", "What is measured on the hosts", addCommand(a, itemForm), importCommand(a, itemForm),
			monitorItems.command(a, "list", "List the items", "host"),
			removeCommand(a, api.MonitorKindItem, "HOST KEY", "Remove an item; its values become unreadable")),
		command.Parent("macro", "The user macros of item keys", addCommand(a, macroForm),
			monitorMacros.command(a, "list", "List the macros", "host"),
			removeCommand(a, api.MonitorKindMacro, "NAME", "Remove a macro")),
		command.Parent("rule", "The rules of network discovery", addCommand(a, ruleForm),
			monitorRules.command(a, "list", "List the discovery rules", "proxy"),
			removeCommand(a, api.MonitorKindRule, "NAME", "Remove a discovery rule with its findings")),
		command.Parent("registration", "The Zabbix agents that have asked for their checks",
			monitorRegistrations.command(a, "list", "List the Zabbix agents that have asked for their checks", "proxy"),
			removeCommand(a, api.MonitorKindRegistration, "NAME", "Forget a registration until its agent registers again")),
		command.Parent("task", "Immediate checks and remote commands", taskRunCommand(a), taskShowCommand(a),
			monitorTasks.command(a, "list", "List the tasks and who asked for them, newest first", "proxy", "host")),
		monitorAvailability.command(a, "availability", "Show whether the proxies reach the hosts' Zabbix agents", "proxy", "host"),
		monitorDiscoveries.command(a, "discovery", "List the discovered addresses and services", "proxy"),
		monitorUnknown.command(a, "unknown", "List the callers refused as unknown"),
		importCommand(a, nil), historyCommand(a), statusCommand(a))
}

// filledArgs requires least to most arguments. It refuses an empty one, which a filter would read as "all".
func filledArgs(least, most int) cobra.PositionalArgs {
	return cobra.MatchAll(cobra.RangeArgs(least, most), func(_ *cobra.Command, args []string) error {
		for i, arg := range args {
			if arg == "" {
				return exit.Usagef("argument %d is empty", i+1)
			}
		}
		return nil
	})
}

func addCommand(a *app.App, form *monitorForm) *cobra.Command {
	var request api.MonitorPutRequest
	cmd := &cobra.Command{
		Use: "add " + strings.ToUpper(strings.Join(form.args, " ")), Short: form.short, Example: form.example,
		Args: filledArgs(len(form.args), len(form.args)),
	}
	add := form.bind(cmd.Flags())
	replaceFlag(cmd, &request.Replace)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if err := add(&request, args); err != nil {
			return exit.BadInputf("%w", err)
		}
		var put api.MonitorPutAnswer
		if err := a.Conn.Write(cmd.Context(), 0, api.MonitorPut, request, &put); err != nil {
			return err
		}
		result := "unchanged"
		if put.Added > 0 {
			result = "added"
		} else if put.Changed > 0 {
			result = "replaced"
		}
		return a.Printer.Done(form.kind, args[len(args)-1], result)
	}
	return completeMonitor(a, cmd)
}

func replaceFlag(cmd *cobra.Command, replace *bool) {
	cmd.Flags().BoolVar(replace, "replace", false, "overwrite what exists; omitted settings return to their defaults")
}

func removeCommand(a *app.App, kind, use, short string) *cobra.Command {
	request, n := api.MonitorRemoveRequest{Kind: kind}, len(strings.Fields(use))
	cmd := &cobra.Command{Use: "remove " + use, Short: short, Args: filledArgs(n, n), RunE: func(cmd *cobra.Command, args []string) error {
		request.Name = args[n-1]
		switch kind {
		case api.MonitorKindItem:
			request.Host = args[0]
		case api.MonitorKindMacro:
			request.Name = macroName(request.Name)
		}
		if err := a.Conn.Write(cmd.Context(), 0, api.MonitorRemove, request, nil); err != nil {
			return err
		}
		return a.Printer.Done(kind, request.Name, "removed")
	}}
	if kind == api.MonitorKindMacro {
		macroHostFlag(cmd.Flags(), &request.Host)
	}
	return completeMonitor(a, cmd)
}

// completeMonitor lets a shell complete the flags --proxy and --host, and the arguments HOST and KEY.
func completeMonitor(a *app.App, cmd *cobra.Command) *cobra.Command {
	hosts := monitorHosts.names("", func(h api.MonitorHostView) string { return h.Name })
	proxies := monitorProxies.names("", func(p api.MonitorProxyView) string { return p.Name })
	for flag, names := range map[string]complete.Source{"host": hosts, "proxy": proxies} {
		if cmd.Flags().Lookup(flag) != nil {
			complete.Flag(a, cmd, flag, names)
		}
	}
	cmd.ValidArgsFunction = func(cmd *cobra.Command, args []string, _ string) ([]string, cobra.ShellCompDirective) {
		switch {
		case len(args) == 0 && strings.Contains(cmd.Use, "HOST"):
			return complete.Candidates(a, cmd, hosts)
		case len(args) == 1 && strings.Contains(cmd.Use, "KEY"):
			return complete.Candidates(a, cmd, monitorItems.names(args[0], func(i api.MonitorItem) string { return i.Key }))
		}
		return nil, cobra.ShellCompDirectiveNoFileComp
	}
	return cmd
}

func statusCommand(a *app.App) *cobra.Command {
	return &cobra.Command{
		Use: "status", Short: "Show each keeper's copy of the history", Args: cobra.NoArgs,
		Long: `Shows each keeper's copy of the history. The exit code is 5 while a keeper has a problem or
is catching up. Wait for exit code 0 before you replace another keeper.`,
		RunE: func(cmd *cobra.Command, _ []string) error { return monitorStatus(cmd.Context(), a) },
	}
}

func monitorStatus(ctx context.Context, a *app.App) error {
	var status api.HistoryStatusAnswer
	if err := a.Conn.Read(ctx, api.HistoryStatus, struct{}{}, &status); err != nil {
		return err
	}
	var behind []string
	rows := lists.Map(status.Keepers, func(k api.HistoryKeeper) []any {
		state := text.Cell{Text: "caught up", Style: text.Good}
		if k.Problem != "" || !k.CaughtUp {
			state, behind = text.Cell{Text: cmp.Or(k.Problem, "catching up"), Style: text.Bad}, append(behind, k.Name)
		}
		if k.MaxBytes == 0 { // the keeper did not answer
			return []any{k.Name, "", "", "", state}
		}
		return []any{k.Name, k.Values, fmt.Sprintf("%s of %s", view.Size(uint64(k.Bytes)), view.Size(uint64(k.MaxBytes))), text.Clock(k.Oldest), state}
	})
	v := printer.Output{JSON: status, Text: func(t *text.Writer) { t.Table([]string{"KEEPER", "VALUES", "SIZE", "OLDEST", "STATE"}, rows) }}
	if len(behind) > 0 {
		v.Err = exit.Unhealthyf("the history may be incomplete on %s", strings.Join(behind, ", "))
	}
	return a.Printer.Answer(v)
}
