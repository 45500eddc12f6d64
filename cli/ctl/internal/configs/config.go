package configs

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/zerokeeper/zero/cli/ctl/internal/app"
	"github.com/zerokeeper/zero/cli/ctl/internal/command"
	"github.com/zerokeeper/zero/cli/ctl/internal/complete"
	"github.com/zerokeeper/zero/cli/ctl/internal/connection"
	"github.com/zerokeeper/zero/cli/ctl/internal/printer"
	"github.com/zerokeeper/zero/cli/ctl/internal/text"
	"github.com/zerokeeper/zero/transport/api"
)

// Flags are shared by the "config" commands.
type Flags struct {
	Cluster string
}

// Command is "zeroctl config".
func Command(a *app.App) *cobra.Command {
	var f Flags
	cmd := command.Parent("config", "The configuration of a cluster and its versions",
		editCommand(a, &f), validateCommand(a), pushCommand(a), listCommand(a, &f), showCommand(a, &f),
		diffCommand(a, &f), rollbackCommand(a, &f), editionCommand(a))
	return cmd
}

// ClusterFlag adds --cluster.
func ClusterFlag(cmd *cobra.Command, f *Flags) *cobra.Command {
	cmd.Flags().StringVar(&f.Cluster, "cluster", "", "cluster name; optional if there is only one")
	return cmd
}

func listCommand(a *app.App, f *Flags) *cobra.Command {
	return ClusterFlag(command.ConsistencyFlag(a, &cobra.Command{
		Use: "list", Short: "List the versions, newest first", Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			configs, err := listConfigs(cmd.Context(), a, f.Cluster, 0)
			if err != nil {
				return err
			}
			return a.Printer.Answer(printer.Output{JSON: map[string]any{"configs": configs}, Text: func(t *text.Writer) { configTable(t, configs) }})
		},
	}), f)
}

func listConfigs(ctx context.Context, a *app.App, cluster string, limit int) ([]api.ConfigInfo, error) {
	return connection.Pages(ctx, limit, func(ctx context.Context, page api.Page) ([]api.ConfigInfo, string, error) {
		var list api.ConfigListAnswer
		err := a.Conn.Read(ctx, api.ConfigList, api.ConfigListRequest{Cluster: cluster, Page: page}, &list)
		return list.Configs, list.Next, err
	})
}

// configVersions lists candidates for shell completion.
func configVersions(f *Flags) complete.Source {
	return func(ctx context.Context, a *app.App) ([]string, error) {
		configs, err := listConfigs(ctx, a, f.Cluster, 50)
		out := make([]string, len(configs))
		for i, c := range configs {
			out[i] = c.ConfigID + "\t" + c.Comment
		}
		return out, err
	}
}

// configTable shows versions, a line each.
func configTable(t *text.Writer, configs []api.ConfigInfo) {
	rows := make([][]any, 0, len(configs))
	for _, c := range configs {
		live, of := text.Cell{}, ""
		if c.Live {
			live = text.Cell{Text: "live", Style: text.Good}
		}
		if c.Of != "" {
			of = "rollback to " + c.Of
		}
		rows = append(rows, []any{c.ConfigID, live, c.Cluster, text.Clock(c.Time), c.Author, c.Size, c.Digest[:min(12, len(c.Digest))], of, c.Comment})
	}
	t.Table([]string{"VERSION", "LIVE", "CLUSTER", "TIME (UTC)", "AUTHOR", "BYTES", "DIGEST", "KIND", "COMMENT"}, rows)
}

func showCommand(a *app.App, f *Flags) *cobra.Command {
	cmd := ClusterFlag(command.ConsistencyFlag(a, &cobra.Command{
		Use: "show [VERSION]", Short: "Print a version, or the live one", Args: cobra.MaximumNArgs(1),
		Long: `Prints the YAML of VERSION, or of the live version, on stdout. The metadata goes to
stderr, so you can redirect, edit and push the YAML again.`,
		Example: "  zeroctl config show > zero.yaml\n  zeroctl config show 1.0.3 --cluster prod",
		RunE: func(cmd *cobra.Command, args []string) error {
			request := api.ConfigShowRequest{Cluster: f.Cluster}
			if len(args) == 1 {
				request.ConfigID = args[0]
			}
			shown, err := Version(cmd.Context(), a, request)
			if err != nil {
				return err
			}
			if a.Printer.Format == printer.JSON {
				return a.Printer.Answer(printer.Output{JSON: shown})
			}
			about := text.NewWriter(a.Streams.Err, a.Streams.Color(a.Streams.ErrTTY))
			aboutConfig(about, shown)
			if err := about.Flush(); err != nil {
				return fmt.Errorf("write about the version: %w", err)
			}
			return a.Printer.Answer(printer.Output{Text: func(t *text.Writer) { t.Raw(shown.Content) }})
		},
	}), f)
	complete.Arg(a, cmd, configVersions(f))
	return cmd
}

// Version reads one version of a configuration from the keepers.
func Version(ctx context.Context, a *app.App, request api.ConfigShowRequest) (*api.ConfigShowAnswer, error) {
	var shown api.ConfigShowAnswer
	if err := a.Conn.Read(ctx, api.ConfigShow, request, &shown); err != nil {
		return nil, err
	}
	return &shown, nil
}

// aboutConfig shows a version's metadata and which proxies applied it.
func aboutConfig(t *text.Writer, c *api.ConfigShowAnswer) {
	version := c.ConfigID
	if c.Live {
		version += ", live"
	}
	if c.Of != "" {
		version += ", a rollback to " + c.Of
	}
	t.Fields("version", version, "cluster", c.Cluster, "time", text.Clock(c.Time), "author", c.Author, "comment", c.Comment, "digest", c.Digest)
	if len(c.Proxies) > 0 {
		ackTable(t, c.Proxies)
	}
}

// ackTable shows what proxies answered to a version.
func ackTable(t *text.Writer, acks []api.ProxyAck) {
	rows := make([][]any, 0, len(acks))
	for _, p := range acks {
		applied := text.Cell{Text: "applied", Style: text.Good}
		if !p.Applied {
			applied = text.Cell{Text: "not applied", Style: text.Bad}
		}
		rows = append(rows, []any{p.ID, applied, p.Error})
	}
	t.Table([]string{"PROXY", "RESULT", "ERROR"}, rows)
}
