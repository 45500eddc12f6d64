package ctl

import (
	"cmp"
	"context"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/zerokeeper/zero/cli/internal/view"
	"github.com/zerokeeper/zero/transport/api"
)

// monitorCommand is "zeroctl monitor".
func (a *app) monitorCommand() *cobra.Command {
	return group("monitor", "Zabbix proxies, hosts, items and their values",
		group("proxy", "The Zabbix proxies that report to the keepers", a.monitorAddCommand(proxyForm),
			monitorProxies.command(a, "list", "List the Zabbix proxies and their last contact"),
			a.monitorRemoveCommand(api.MonitorKindProxy, "NAME", "Remove a Zabbix proxy that has no hosts and no rules")),
		group("host", "The monitored hosts", a.monitorAddCommand(hostForm), a.monitorImportCommand(hostForm),
			monitorHosts.command(a, "list", "List the monitored hosts", "proxy"),
			a.monitorRemoveCommand(api.MonitorKindHost, "HOST", "Remove a host with its items and macros; their values become unreadable")),
		group("item", "What is measured on the hosts", a.monitorAddCommand(itemForm), a.monitorImportCommand(itemForm),
			monitorItems.command(a, "list", "List the items", "host"),
			a.monitorRemoveCommand(api.MonitorKindItem, "HOST KEY", "Remove an item; its values become unreadable")),
		group("macro", "The user macros of item keys", a.monitorAddCommand(macroForm),
			monitorMacros.command(a, "list", "List the macros", "host"),
			a.monitorRemoveCommand(api.MonitorKindMacro, "NAME", "Remove a macro")),
		group("rule", "The rules of network discovery", a.monitorAddCommand(ruleForm),
			monitorRules.command(a, "list", "List the discovery rules", "proxy"),
			a.monitorRemoveCommand(api.MonitorKindRule, "NAME", "Remove a discovery rule with its findings")),
		group("registration", "The Zabbix agents that have asked for their checks",
			monitorRegistrations.command(a, "list", "List the Zabbix agents that have asked for their checks", "proxy"),
			a.monitorRemoveCommand(api.MonitorKindRegistration, "NAME", "Forget a registration until its agent registers again")),
		group("task", "Immediate checks and remote commands", a.monitorTaskRunCommand(), a.monitorTaskShowCommand(),
			monitorTasks.command(a, "list", "List the tasks and who asked for them, newest first", "proxy", "host")),
		monitorAvailability.command(a, "availability", "Show whether the proxies reach the hosts' Zabbix agents", "proxy", "host"),
		monitorDiscoveries.command(a, "discovery", "List the discovered addresses and services", "proxy"),
		monitorUnknown.command(a, "unknown", "List the callers refused as unknown"),
		a.monitorImportCommand(nil), a.monitorHistoryCommand(), a.monitorStatusCommand())
}

// filledArgs requires least to most arguments. It refuses an empty one, which a filter would read as "all".
func filledArgs(least, most int) cobra.PositionalArgs {
	return cobra.MatchAll(cobra.RangeArgs(least, most), func(_ *cobra.Command, args []string) error {
		for i, arg := range args {
			if arg == "" {
				return usage("argument %d is empty", i+1)
			}
		}
		return nil
	})
}

func (a *app) monitorAddCommand(form *monitorForm) *cobra.Command {
	var request api.MonitorPutRequest
	cmd := &cobra.Command{
		Use: "add " + strings.ToUpper(strings.Join(form.args, " ")), Short: form.short, Example: form.example,
		Args: filledArgs(len(form.args), len(form.args)),
	}
	add := form.bind(cmd.Flags())
	replaceFlag(cmd, &request.Replace)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if err := add(&request, args); err != nil {
			return badInput("%w", err)
		}
		var put api.MonitorPutAnswer
		if err := a.write(cmd.Context(), 0, api.MonitorPut, request, &put); err != nil {
			return err
		}
		result := "unchanged"
		if put.Added > 0 {
			result = "added"
		} else if put.Changed > 0 {
			result = "replaced"
		}
		return a.done(form.kind, args[len(args)-1], result)
	}
	return a.completeMonitor(cmd)
}

func replaceFlag(cmd *cobra.Command, replace *bool) {
	cmd.Flags().BoolVar(replace, "replace", false, "overwrite what exists; omitted settings return to their defaults")
}

func (a *app) monitorRemoveCommand(kind, use, short string) *cobra.Command {
	request, n := api.MonitorRemoveRequest{Kind: kind}, len(strings.Fields(use))
	cmd := &cobra.Command{Use: "remove " + use, Short: short, Args: filledArgs(n, n), RunE: func(cmd *cobra.Command, args []string) error {
		request.Name = args[n-1]
		switch kind {
		case api.MonitorKindItem:
			request.Host = args[0]
		case api.MonitorKindMacro:
			request.Name = macroName(request.Name)
		}
		if err := a.write(cmd.Context(), 0, api.MonitorRemove, request, nil); err != nil {
			return err
		}
		return a.done(kind, request.Name, "removed")
	}}
	if kind == api.MonitorKindMacro {
		macroHostFlag(cmd.Flags(), &request.Host)
	}
	return a.completeMonitor(cmd)
}

// completeMonitor lets a shell complete the flags --proxy and --host, and the arguments HOST and KEY.
func (a *app) completeMonitor(cmd *cobra.Command) *cobra.Command {
	hosts := monitorHosts.names(a, "", func(h api.MonitorHostView) string { return h.Name })
	proxies := monitorProxies.names(a, "", func(p api.MonitorProxyView) string { return p.Name })
	for flag, names := range map[string]source{"host": hosts, "proxy": proxies} {
		if cmd.Flags().Lookup(flag) != nil {
			a.complete(cmd, flag, names)
		}
	}
	cmd.ValidArgsFunction = func(cmd *cobra.Command, args []string, _ string) ([]string, cobra.ShellCompDirective) {
		switch {
		case len(args) == 0 && strings.Contains(cmd.Use, "HOST"):
			return a.candidates(cmd, hosts)
		case len(args) == 1 && strings.Contains(cmd.Use, "KEY"):
			return a.candidates(cmd, monitorItems.names(a, args[0], func(i api.MonitorItem) string { return i.Key }))
		}
		return nil, cobra.ShellCompDirectiveNoFileComp
	}
	return cmd
}

func (a *app) monitorStatusCommand() *cobra.Command {
	return &cobra.Command{
		Use: "status", Short: "Show each keeper's copy of the history", Args: cobra.NoArgs,
		Long: `Shows each keeper's copy of the history. The exit code is 5 while a keeper has a problem or
is catching up. Wait for exit code 0 before you replace another keeper.`,
		RunE: func(cmd *cobra.Command, _ []string) error { return a.monitorStatus(cmd.Context()) },
	}
}

func (a *app) monitorStatus(ctx context.Context) error {
	var status api.HistoryStatusAnswer
	if err := a.read(ctx, api.HistoryStatus, struct{}{}, &status); err != nil {
		return err
	}
	var behind []string
	rows := each(status.Keepers, func(k api.HistoryKeeper) []any {
		state := cell{"caught up", good}
		if k.Problem != "" || !k.CaughtUp {
			state, behind = cell{cmp.Or(k.Problem, "catching up"), bad}, append(behind, k.Name)
		}
		if k.MaxBytes == 0 { // the keeper did not answer
			return []any{k.Name, "", "", "", state}
		}
		return []any{k.Name, k.Values, fmt.Sprintf("%s of %s", view.Size(uint64(k.Bytes)), view.Size(uint64(k.MaxBytes))), clock(k.Oldest), state}
	})
	v := output{JSON: status, Text: func(t *text) { t.Table([]string{"KEEPER", "VALUES", "SIZE", "OLDEST", "STATE"}, rows) }}
	if len(behind) > 0 {
		v.Err = unhealthy("the history may be incomplete on %s", strings.Join(behind, ", "))
	}
	return a.answer(v)
}
