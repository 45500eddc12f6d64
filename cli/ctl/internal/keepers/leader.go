package keepers

import (
	"context"

	"github.com/spf13/cobra"

	"github.com/zerokeeper/zero/cli/ctl/internal/app"
	"github.com/zerokeeper/zero/cli/ctl/internal/command"
	"github.com/zerokeeper/zero/cli/ctl/internal/complete"
	"github.com/zerokeeper/zero/cli/ctl/internal/printer"
	"github.com/zerokeeper/zero/cli/ctl/internal/text"
	"github.com/zerokeeper/zero/transport/api"
)

// LeaderCommand is "zeroctl leader".
func LeaderCommand(a *app.App) *cobra.Command {
	return command.Parent("leader", "The leader of the keepers", leaderShowCommand(a), leaderTransferCommand(a))
}

func leaderShowCommand(a *app.App) *cobra.Command {
	return &cobra.Command{
		Use: "show", Short: "Show which keeper leads", Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			leader, err := readLeader(cmd.Context(), a)
			if err != nil {
				return err
			}
			return showLeader(a, leader)
		},
	}
}

// readLeader is the member that leads.
func readLeader(ctx context.Context, a *app.App) (api.Member, error) {
	var list api.MemberListAnswer
	if err := a.Conn.Read(ctx, api.MemberList, struct{}{}, &list); err != nil {
		return api.Member{}, err
	}
	for _, m := range list.Members {
		if m.Leader {
			return m, nil
		}
	}
	return api.Member{}, api.Errorf(api.NoLeader, "none of the %d members leads", len(list.Members))
}

func showLeader(a *app.App, m api.Member) error {
	return a.Printer.Answer(printer.Output{
		JSON: map[string]any{"leader": m},
		Text: func(t *text.Writer) {
			t.Fields("leader", m.Name, "id", m.ID, "address", m.Address, "http", m.HTTP, "version", m.Version)
		},
	})
}

func leaderTransferCommand(a *app.App) *cobra.Command {
	var to string
	cmd := &cobra.Command{
		Use: "transfer", Short: "Let another keeper lead", Args: cobra.NoArgs,
		Long: `Moves leadership to the keeper given by --to, or to the most up-to-date keeper. Clients
are not affected.`,
		Example: `  zeroctl leader transfer
  zeroctl leader transfer --to k2`,
		RunE: func(cmd *cobra.Command, _ []string) error {
			done := a.Printer.Progress("moving the leadership")
			defer done()
			if err := a.Conn.Write(cmd.Context(), 0, api.LeaderTransfer, api.LeaderTransferRequest{To: to}, nil); err != nil {
				return err
			}
			leader, err := readLeader(cmd.Context(), a)
			if err != nil {
				return err
			}
			done()
			return showLeader(a, leader)
		},
	}
	cmd.Flags().StringVar(&to, "to", "", "name, id or address of the new leader")
	complete.Flag(a, cmd, "to", memberNames)
	return cmd
}
