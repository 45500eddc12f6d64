package agents

import (
	"context"
	"fmt"
	"strconv"
	"time"

	"github.com/spf13/cobra"

	"github.com/zerokeeper/zero/cli/ctl/internal/app"
	"github.com/zerokeeper/zero/cli/ctl/internal/command"
	"github.com/zerokeeper/zero/cli/ctl/internal/complete"
	"github.com/zerokeeper/zero/cli/ctl/internal/describe"
	"github.com/zerokeeper/zero/cli/ctl/internal/exit"
	"github.com/zerokeeper/zero/cli/ctl/internal/lookup"
	"github.com/zerokeeper/zero/cli/ctl/internal/printer"
	"github.com/zerokeeper/zero/cli/ctl/internal/text"
	"github.com/zerokeeper/zero/cli/internal/view"
	"github.com/zerokeeper/zero/transport/api"
)

// Command is "zeroctl agent".
func Command(a *app.App) *cobra.Command {
	return command.Parent("agent", "The agents, one per database", listCommand(a), loadCommand(a), logCommand(a), binlogCommand(a))
}

func listCommand(a *app.App) *cobra.Command {
	return command.ConsistencyFlag(a, &cobra.Command{
		Use: "list", Short: "List the agents", Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			agents, err := lookup.Agents(cmd.Context(), a)
			if err != nil {
				return err
			}
			return a.Printer.Answer(printer.Output{JSON: map[string]any{"agents": agents}, Text: func(t *text.Writer) { Table(t, agents) }})
		},
	})
}

func loadCommand(a *app.App) *cobra.Command {
	var since, until time.Time
	cmd := &cobra.Command{
		Use: "load SERVER", Short: "Show the load of a database's host, now or over the last 14 days", Args: cobra.ExactArgs(1),
		Long: `Asks the agent of a server for the current load of its host. With --since it draws the
server's lag, load, connections and disks, and its group's queries, as the keepers have stored
them. Each column has the highest value of its time, and a dot is unknown.`,
		Example: "  zeroctl agent load db2\n  zeroctl agent load db2 --since 12h",
		RunE: func(cmd *cobra.Command, args []string) error {
			if !since.IsZero() || !until.IsZero() {
				return showTrends(cmd.Context(), a, args[0], since, until)
			}
			if err := lookup.ServerAddress(cmd.Context(), a, "", &args[0]); err != nil {
				return err
			}
			done := a.Printer.Progress("asking the agent of %s", args[0])
			defer done()
			var load api.Load
			if err := a.Conn.Read(cmd.Context(), api.AgentLoad, api.AgentRef{Address: args[0]}, &load); err != nil {
				return err
			}
			done()
			return a.Printer.Answer(printer.Output{JSON: load, Text: func(t *text.Writer) { hostText(t, args[0], &load) }})
		},
	}
	cmd.Flags().Func("since", "draw the metrics from this `time` on, or from this long ago", command.TimeSetter(a, &since))
	cmd.Flags().Func("until", "end `time`; written like --since", command.TimeSetter(a, &until))
	complete.Arg(a, cmd, lookup.AgentAddresses)
	return cmd
}

func hostText(t *text.Writer, address string, l *api.Load) {
	t.Fields("server", address,
		"load", fmt.Sprintf("%.2f %.2f %.2f (1, 5, 15 minutes; %s)", l.Load1, l.Load5, l.Load15, view.Count(l.Cores, "core", "cores")),
		"memory", fmt.Sprintf("%s available of %s", view.Size(l.MemAvailable), view.Size(l.MemTotal)),
		"disk free", view.Size(l.DiskFree),
		"connections", strconv.Itoa(l.Connections))
}

func binlogCommand(a *app.App) *cobra.Command {
	role := api.BinlogMaster
	cmd := &cobra.Command{
		Use: "binlog SERVER", Short: "Show a binlog position of a database", Args: cobra.ExactArgs(1),
		Long: `Shows a binlog position of SERVER. --role master shows the
server's own binlog. --role slave shows how far it has executed its source's binlog.`,
		Example: "  zeroctl agent binlog 10.0.0.1:3306 --role master\n  zeroctl agent binlog 10.0.0.2:3306 --role slave",
		RunE: func(cmd *cobra.Command, args []string) error {
			if role != api.BinlogMaster && role != api.BinlogSlave {
				return exit.Usagef("--role %q: want %s or %s", role, api.BinlogMaster, api.BinlogSlave)
			}
			if err := lookup.ServerAddress(cmd.Context(), a, "", &args[0]); err != nil {
				return err
			}
			done := a.Printer.Progress("asking the agent of %s", args[0])
			defer done()
			var position api.Binlog
			if err := a.Conn.Read(cmd.Context(), api.AgentBinlog, api.AgentRef{Address: args[0], Role: role}, &position); err != nil {
				return err
			}
			done()
			return a.Printer.Answer(printer.Output{JSON: position, Text: func(t *text.Writer) {
				t.Fields("server", args[0], "role", role)
				describe.Binlog(t, &position)
			}})
		},
	}
	cmd.Flags().StringVar(&role, "role", role, "master or slave")
	complete.Arg(a, cmd, lookup.AgentAddresses)
	complete.Flag(a, cmd, "role", func(context.Context, *app.App) ([]string, error) {
		return []string{api.BinlogMaster, api.BinlogSlave}, nil
	})
	return cmd
}

// Table shows agents, a line each.
func Table(t *text.Writer, agents []api.Agent) {
	rows := make([][]any, 0, len(agents))
	for _, g := range agents {
		status := text.Cell{Text: g.Status, Style: text.Plain}
		if g.Status != api.StatusUp {
			status.Style = text.Bad
		}
		mysql := describe.ServerStatus(&g)
		rows = append(rows, []any{
			g.Address, g.ID, status, text.YesNo(g.Connected), text.Age(g.AgeMS), mysql, g.Role, describe.Access(g.Role, g.ReadOnly),
			describe.Load(g.AgeMS, g.SystemInfo), g.Version, text.Cell{Text: printer.PlainWords(g.Alarm), Style: text.Bad},
		})
	}
	t.Table([]string{"ADDRESS", "ID", "STATUS", "CONNECTED", "HEARTBEAT", "MYSQL", "ROLE", "ACCESS", "LOAD", "VERSION", "ALARM"}, rows)
}
