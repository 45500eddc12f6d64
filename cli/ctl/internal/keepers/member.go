package keepers

import (
	"context"

	"github.com/spf13/cobra"

	"github.com/zerokeeper/zero/cli/ctl/internal/app"
	"github.com/zerokeeper/zero/cli/ctl/internal/command"
	"github.com/zerokeeper/zero/cli/ctl/internal/complete"
	"github.com/zerokeeper/zero/cli/ctl/internal/connection"
	"github.com/zerokeeper/zero/cli/ctl/internal/printer"
	"github.com/zerokeeper/zero/cli/ctl/internal/text"
	"github.com/zerokeeper/zero/transport/api"
)

// MemberCommand is "zeroctl member".
func MemberCommand(a *app.App) *cobra.Command {
	cmd := command.Parent("member", "The keepers; also spelled keeper", memberListCommand(a), memberRemoveCommand(a))
	cmd.Aliases = []string{"keeper"}
	return cmd
}

// memberListCommand lists the keepers, reachable or not. Without a leader it still shows the status of each of
// --keepers.
func memberListCommand(a *app.App) *cobra.Command {
	return command.ConsistencyFlag(a, &cobra.Command{
		Use: "list", Short: "List the keepers and the status that each reports", Args: cobra.NoArgs,
		Example: "  zeroctl member list\n  zeroctl member list -o json | jq '.members[] | select(.reachable | not)'",
		RunE: func(cmd *cobra.Command, _ []string) error {
			done := a.Printer.Progress("asking the keepers")
			defer done()
			var list api.MemberListAnswer
			problem := a.Conn.ReadOrFailFast(cmd.Context(), api.MemberList, &list)
			members, err := a.Conn.Reader().AskMembers(cmd.Context(), list.Members)
			if err != nil {
				return err
			}
			done()
			return a.Printer.Answer(printer.Output{
				JSON: map[string]any{"members": members},
				Text: func(t *text.Writer) { Table(t, members) },
				Err:  problem,
			})
		},
	})
}

// memberRemoveCommand takes a keeper out of the group.
func memberRemoveCommand(a *app.App) *cobra.Command {
	cmd := &cobra.Command{
		Use: "remove NAME|ID|ADDRESS", Short: "Remove a keeper from the group permanently", Args: cobra.ExactArgs(1),
		Long: `Removes a keeper permanently. The keeper stops, and the group refuses its data directory
from then on. Run zerokeeper reset to let the keeper join as a new member. A leader
transfers leadership first. The removal is refused if the remaining reachable keepers
would not form a majority.`,
		Example: "  zeroctl member remove k2",
		RunE: func(cmd *cobra.Command, args []string) error {
			done := a.Printer.Progress("removing keeper %s", args[0])
			defer done()
			if err := a.Conn.Write(cmd.Context(), 0, api.MemberRemove, api.MemberRemoveRequest{Member: args[0]}, nil); err != nil {
				return err
			}
			done()
			return a.Printer.Done("member", args[0], "removed")
		},
	}
	complete.Arg(a, cmd, memberNames)
	return cmd
}

// memberNames lists candidates for shell completion.
func memberNames(ctx context.Context, a *app.App) ([]string, error) {
	var list api.MemberListAnswer
	err := a.Conn.Read(ctx, api.MemberList, struct{}{}, &list)
	var out []string
	for _, m := range list.Members {
		out = append(out, m.Name)
	}
	return out, err
}

// Table shows keepers.
func Table(t *text.Writer, members []connection.Member) {
	group := connection.ClusterID(members)
	rows := make([][]any, 0, len(members))
	for _, m := range members {
		role := "voter"
		switch {
		case !m.Known:
			role = "unknown"
		case !m.Voter:
			role = "non-voter"
		}
		if !m.Reachable {
			rows = append(rows, []any{m.Name, m.ID, m.Endpoint, role, text.Cell{Text: "unreachable", Style: text.Bad}, "", "", "", m.Version, printer.PlainWords(m.Error)})
			continue
		}
		s, state, trouble := m.Status, text.Cell{Text: m.Status.State, Style: text.Plain}, ""
		if s.State == "leader" {
			state.Style = text.Good
		}
		ready := text.Cell{Text: text.YesNo(s.Ready), Style: text.Plain}
		if !s.Ready {
			ready.Style = text.Bad
		}
		if m.Left(group) {
			ready, trouble = text.Cell{Text: "no", Style: text.Bad}, "of another group, cluster "+s.ClusterID+": see zeroctl status"
		}
		rows = append(rows, []any{m.Name, m.ID, m.Endpoint, role, state, s.Term, s.Index, ready, s.Version, trouble})
	}
	t.Table([]string{"NAME", "ID", "ADDRESS", "ROLE", "STATE", "TERM", "APPLIED", "READY", "VERSION", "ERROR"}, rows)
}
