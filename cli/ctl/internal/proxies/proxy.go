package proxies

import (
	"context"

	"github.com/spf13/cobra"

	"github.com/zerokeeper/zero/cli/ctl/internal/app"
	"github.com/zerokeeper/zero/cli/ctl/internal/command"
	"github.com/zerokeeper/zero/cli/ctl/internal/complete"
	"github.com/zerokeeper/zero/cli/ctl/internal/connection"
	"github.com/zerokeeper/zero/cli/ctl/internal/describe"
	"github.com/zerokeeper/zero/cli/ctl/internal/exit"
	"github.com/zerokeeper/zero/cli/ctl/internal/printer"
	"github.com/zerokeeper/zero/cli/ctl/internal/text"
	"github.com/zerokeeper/zero/transport/api"
)

// Command is "zeroctl proxy".
func Command(a *app.App) *cobra.Command {
	return command.Parent("proxy", "The proxies", listCommand(a), topCommand(a), sessionsCommand(a),
		poolsCommand(a), activateCommand(a), unregisterCommand(a))
}

func listCommand(a *app.App) *cobra.Command {
	return command.ConsistencyFlag(a, &cobra.Command{
		Use: "list", Short: "List the proxies", Args: cobra.NoArgs,
		Long: `Lists the proxies with their status: ready (registered, without a configuration
yet), up, lost (its heartbeats stopped), unreg (unregistered).`,
		RunE: func(cmd *cobra.Command, _ []string) error {
			proxies, err := listProxies(cmd.Context(), a.Conn.Reader())
			if err != nil {
				return err
			}
			return a.Printer.Answer(printer.Output{JSON: map[string]any{"proxies": proxies}, Text: func(t *text.Writer) { Table(t, proxies) }})
		},
	})
}

func listProxies(ctx context.Context, fr connection.Reader) ([]api.Proxy, error) {
	return connection.Pages(ctx, 0, func(ctx context.Context, page api.Page) ([]api.Proxy, string, error) {
		var list api.ProxyListAnswer
		err := fr.Read(ctx, api.ProxyList, api.ProxyListRequest{Page: page}, &list)
		return list.Proxies, list.Next, err
	})
}

// proxyIDs lists candidates for shell completion.
func proxyIDs(ctx context.Context, a *app.App) ([]string, error) {
	proxies, err := listProxies(ctx, a.Conn.Reader())
	out := make([]string, len(proxies))
	for i, p := range proxies {
		out[i] = p.ID + "\t" + p.Address + " " + p.Status
	}
	return out, err
}

func activateCommand(a *app.App) *cobra.Command {
	cmd := &cobra.Command{
		Use: "activate ID", Short: "Let a proxy fetch its configuration and serve", Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			done := a.Printer.Progress("activating proxy %s", args[0])
			defer done()
			if err := a.Conn.Write(cmd.Context(), 0, api.ProxyActivate, api.ProxyRef{ID: args[0]}, nil); err != nil {
				return err
			}
			done()
			return a.Printer.Done("proxy", args[0], "activated")
		},
	}
	complete.Arg(a, cmd, proxyIDs)
	return cmd
}

func unregisterCommand(a *app.App) *cobra.Command {
	ref := api.ProxyRef{}
	cmd := &cobra.Command{
		Use: "unregister ID --reason TEXT", Short: "Unregister a proxy", Args: cobra.ExactArgs(1),
		Long: `Unregisters a proxy. The proxy stops serving, and switches ignore it. Unregistering the
last proxy that is up needs --force.`,
		Example: "  zeroctl proxy unregister p2 --reason \"host is replaced\"",
		RunE: func(cmd *cobra.Command, args []string) error {
			ref.ID = args[0]
			if ref.Reason == "" {
				return exit.Usagef("--reason is empty: say why, it is kept")
			}
			done := a.Printer.Progress("unregistering proxy %s", ref.ID)
			defer done()
			if err := a.Conn.Write(cmd.Context(), 0, api.ProxyDrop, ref, nil); err != nil {
				return err
			}
			done()
			return a.Printer.Done("proxy", ref.ID, "unregistered")
		},
	}
	cmd.Flags().StringVar(&ref.Reason, "reason", "", "reason to record")
	cmd.Flags().BoolVar(&ref.Force, "force", false, "unregister even the last proxy that is up")
	command.Require(cmd, "reason")
	complete.Arg(a, cmd, proxyIDs)
	return cmd
}

// Table shows proxies, a line each.
func Table(t *text.Writer, proxies []api.Proxy) {
	rows := make([][]any, 0, len(proxies))
	for _, p := range proxies {
		status := text.Cell{Text: p.Status, Style: text.Plain}
		if p.Status != api.StatusUp {
			status.Style = text.Bad
		}
		if p.Accounts != "" {
			p.Address = "local, for " + p.Accounts
		}
		rows = append(rows, []any{
			p.ID, p.Cluster, p.Address, status, text.YesNo(p.Connected), text.Age(p.AgeMS), p.ConfVersion,
			describe.Load(p.AgeMS, p.SystemInfo), p.Version, text.Cell{Text: p.ConfError, Style: text.Bad},
		})
	}
	t.Table([]string{"ID", "CLUSTER", "ADDRESS", "STATUS", "CONNECTED", "HEARTBEAT", "CONFIG", "LOAD", "VERSION", "CONFIG ERROR"}, rows)
}
