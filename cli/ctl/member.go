package ctl

import (
	"context"

	"github.com/spf13/cobra"

	"github.com/zerokeeper/zero/transport/api"
)

// memberCommand is "zeroctl member".
func (a *app) memberCommand() *cobra.Command {
	cmd := group("member", "The keepers; also spelled keeper", a.memberListCommand(), a.memberRemoveCommand())
	cmd.Aliases = []string{"keeper"}
	return cmd
}

// memberListCommand lists the keepers, reachable or not. Without a leader it still shows the status of each of
// --keepers.
func (a *app) memberListCommand() *cobra.Command {
	return a.consistencyFlag(&cobra.Command{
		Use: "list", Short: "List the keepers and the status that each reports", Args: cobra.NoArgs,
		Example: "  zeroctl member list\n  zeroctl member list -o json | jq '.members[] | select(.reachable | not)'",
		RunE: func(cmd *cobra.Command, _ []string) error {
			done := a.progress("asking the keepers")
			defer done()
			var list api.MemberListAnswer
			problem := a.ask(cmd.Context(), api.MemberList, &list)
			members, err := a.reader().askMembers(cmd.Context(), list.Members)
			if err != nil {
				return err
			}
			done()
			return a.answer(output{
				JSON: map[string]any{"members": members},
				Text: func(t *text) { memberTable(t, members) },
				Err:  problem,
			})
		},
	})
}

// memberRemoveCommand takes a keeper out of the group.
func (a *app) memberRemoveCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use: "remove NAME|ID|ADDRESS", Short: "Remove a keeper from the group permanently", Args: cobra.ExactArgs(1),
		Long: `Removes a keeper permanently. The keeper stops, and the group refuses its data directory
from then on. Run zerokeeper reset to let the keeper join as a new member. A leader
transfers leadership first. The removal is refused if the remaining reachable keepers
would not form a majority.`,
		Example: "  zeroctl member remove k2",
		RunE: func(cmd *cobra.Command, args []string) error {
			done := a.progress("removing keeper %s", args[0])
			defer done()
			if err := a.write(cmd.Context(), 0, api.MemberRemove, api.MemberRemoveRequest{Member: args[0]}, nil); err != nil {
				return err
			}
			done()
			return a.done("member", args[0], "removed")
		},
	}
	a.completeArg(cmd, a.memberNames)
	return cmd
}

// memberNames lists candidates for shell completion.
func (a *app) memberNames(ctx context.Context) ([]string, error) {
	var list api.MemberListAnswer
	err := a.read(ctx, api.MemberList, struct{}{}, &list)
	var out []string
	for _, m := range list.Members {
		out = append(out, m.Name)
	}
	return out, err
}

// memberTable shows keepers.
func memberTable(t *text, members []member) {
	group := groupOf(members)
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
			rows = append(rows, []any{m.Name, m.ID, m.Endpoint, role, cell{"unreachable", bad}, "", "", "", m.Version, plainWords(m.Error)})
			continue
		}
		s, state, trouble := m.Status, cell{m.Status.State, plain}, ""
		if s.State == "leader" {
			state.style = good
		}
		ready := cell{yesNo(s.Ready), plain}
		if !s.Ready {
			ready.style = bad
		}
		if m.left(group) {
			ready, trouble = cell{"no", bad}, "of another group, cluster "+s.ClusterID+": see zeroctl status"
		}
		rows = append(rows, []any{m.Name, m.ID, m.Endpoint, role, state, s.Term, s.Index, ready, s.Version, trouble})
	}
	t.Table([]string{"NAME", "ID", "ADDRESS", "ROLE", "STATE", "TERM", "APPLIED", "READY", "VERSION", "ERROR"}, rows)
}
