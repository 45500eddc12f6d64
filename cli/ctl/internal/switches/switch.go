package switches

import (
	"cmp"
	"context"

	"github.com/spf13/cobra"

	"github.com/zerokeeper/zero/cli/ctl/internal/app"
	"github.com/zerokeeper/zero/cli/ctl/internal/command"
	"github.com/zerokeeper/zero/cli/ctl/internal/complete"
	"github.com/zerokeeper/zero/cli/ctl/internal/connection"
	"github.com/zerokeeper/zero/cli/ctl/internal/exit"
	"github.com/zerokeeper/zero/cli/ctl/internal/lookup"
	"github.com/zerokeeper/zero/cli/ctl/internal/printer"
	"github.com/zerokeeper/zero/cli/ctl/internal/text"
	"github.com/zerokeeper/zero/cli/internal/view"
	"github.com/zerokeeper/zero/transport/api"
)

// StateDone is the final state of a successful switch.
const StateDone = "done"

// Command is "zeroctl switch".
func Command(a *app.App) *cobra.Command {
	return command.Parent("switch", "List, show, abort and acknowledge switches", startCommand(a), listCommand(a), showCommand(a), abortCommand(a), ackCommand(a))
}

func listCommand(a *app.App) *cobra.Command {
	var groupName string
	var limit int
	cmd := command.ConsistencyFlag(a, &cobra.Command{
		Use: "list", Short: "List switches, newest first", Args: cobra.NoArgs,
		Example: "  zeroctl switch list --group orders --limit 5",
		RunE: func(cmd *cobra.Command, _ []string) error {
			if limit < 1 {
				return exit.Usagef("--limit %d: want at least 1", limit)
			}
			switches, err := listSwitches(cmd.Context(), a, groupName, limit)
			if err != nil {
				return err
			}
			return a.Printer.Answer(printer.Output{JSON: map[string]any{"switches": switches}, Text: func(t *text.Writer) { switchTable(t, switches) }})
		},
	})
	cmd.Flags().StringVar(&groupName, "group", "", "only this host group")
	cmd.Flags().IntVar(&limit, "limit", 20, "maximum number of switches")
	complete.Flag(a, cmd, "group", lookup.GroupNames)
	return cmd
}

func listSwitches(ctx context.Context, a *app.App, groupName string, limit int) ([]api.Switch, error) {
	return connection.Pages(ctx, limit, func(ctx context.Context, page api.Page) ([]api.Switch, string, error) {
		var list api.SwitchListAnswer
		err := a.Conn.Read(ctx, api.SwitchList, api.SwitchListRequest{HostGroup: groupName, Page: page}, &list)
		return list.Switches, list.Next, err
	})
}

// switchIDs lists candidates for shell completion.
func switchIDs(ctx context.Context, a *app.App) ([]string, error) {
	switches, err := listSwitches(ctx, a, "", 20)
	out := make([]string, len(switches))
	for i, s := range switches {
		out[i] = s.ID + "\t" + s.HostGroup + " " + s.State
	}
	return out, err
}

// switchTable shows switches, a line each.
func switchTable(t *text.Writer, switches []api.Switch) {
	rows := make([][]any, 0, len(switches))
	for _, s := range switches {
		blackout := ""
		if s.BlackoutMS > 0 {
			blackout = view.Millis(s.BlackoutMS)
			if s.CommitsWaited {
				blackout = "at least " + blackout
			}
			if s.OutageMS > 0 {
				blackout = view.Outage(&s)
			} else if s.Kind == api.KindFailover { // the record does not say when the primary failed
				blackout += " + detection"
			}
		}
		to := place(s.ToIndex, s.To)
		if s.Provisional {
			to = "not chosen yet"
		}
		to = cmp.Or(newRole[s.Kind], to)
		rows = append(rows, []any{
			s.ID, s.HostGroup, s.Kind, place(s.FromIndex, s.From) + " → " + to, StateCell(&s),
			text.Clock(StartOf(&s)), view.Millis(s.TotalMS), blackout, s.RequestedBy, cmp.Or(s.Error, s.Reason),
		})
	}
	t.Table([]string{"ID", "GROUP", "KIND", "PRIMARY", "STATE", "STARTED (UTC)", "TOOK", "BLACKOUT", "BY", "ERROR OR REASON"}, rows)
}

func showCommand(a *app.App) *cobra.Command {
	cmd := command.ConsistencyFlag(a, &cobra.Command{
		Use: "show ID", Short: "Show what a switch did, step by step, and why", Args: cobra.ExactArgs(1),
		Long: `Shows the record of a switch: its outcome, its timed steps and the position at which the
old primary stopped. The record also lists every checked rule with input and verdict,
and every vote with its evidence.`,
		RunE: func(cmd *cobra.Command, args []string) error {
			record, err := readRecord(cmd.Context(), a, args[0])
			if err != nil {
				return err
			}
			return a.Printer.Answer(printer.Output{JSON: map[string]any{"switch": record}, Text: func(t *text.Writer) { switchText(t, record) }})
		},
	})
	complete.Arg(a, cmd, switchIDs)
	return cmd
}

func readRecord(ctx context.Context, a *app.App, id string) (*api.Switch, error) {
	var record api.Switch
	if err := a.Conn.Read(ctx, api.SwitchShow, api.SwitchRef{ID: id}, &record); err != nil {
		return nil, err
	}
	return &record, nil
}

func abortCommand(a *app.App) *cobra.Command {
	var why string
	cmd := &cobra.Command{
		Use: "abort ID --reason TEXT", Short: "Stop a switch and roll it back", Args: cobra.ExactArgs(1),
		Long: `Rolls back a switch that has not reached its commit point. Writes resume on the old
primary. After the commit point the keepers refuse the abort.`,
		Example: "  zeroctl switch abort 42 --reason \"wrong group\"",
		RunE: func(cmd *cobra.Command, args []string) error {
			if why == "" {
				return exit.Usagef("--reason is empty: say why, it is kept")
			}
			if err := a.Conn.Write(cmd.Context(), 0, api.SwitchAbort, api.SwitchRef{ID: args[0], Reason: why}, nil); err != nil {
				return err
			}
			return a.Printer.Done("switch", args[0], "is being rolled back")
		},
	}
	cmd.Flags().StringVar(&why, "reason", "", "reason to record")
	command.Require(cmd, "reason")
	complete.Arg(a, cmd, switchIDs)
	return cmd
}
