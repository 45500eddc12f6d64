package groups

import (
	"maps"
	"slices"

	"github.com/spf13/cobra"

	"github.com/zerokeeper/zero/cli/ctl/internal/app"
	"github.com/zerokeeper/zero/cli/ctl/internal/complete"
	"github.com/zerokeeper/zero/cli/ctl/internal/lookup"
	"github.com/zerokeeper/zero/cli/ctl/internal/printer"
	"github.com/zerokeeper/zero/cli/ctl/internal/text"
	"github.com/zerokeeper/zero/transport/api"
)

// readReasons explains why a read went to the primary.
var readReasons = map[string]string{
	"transaction": "a transaction is open, or autocommit is off",
	"statement":   "the statement is no plain read of tables",
	"session":     "the session has state that only the primary has",
	"view":        "a view is no plain read, or the account lacks SHOW VIEW",
	"no-lease":    "the proxy had no lease, or a switch was underway",
	"locked":      "a session had locked a table for writing",
	"isolation":   "the isolation level needs the primary",
	"far":         "the primary is nearer than the replicas",
	"untried":     "the first transaction that began with this read",
	"mixed":       "a transaction that began alike needed the primary's snapshot",
	"conflict":    "a transaction could not move to the primary, and got error 1213",
	"no-replica":  "the keepers named no fit read server",
	"lag":         "the replica was behind",
	"doubt":       "a position was unknown or of another timeline, or no semi-sync replica confirmed it",
	"refused":     "the replica refused an account or a setting",
	"busy":        "the limit of connections to replicas was reached",
	"lost":        "the replica did not answer",
	"error":       "the replica answered with an error",
}

func readsCommand(a *app.App) *cobra.Command {
	cmd := &cobra.Command{
		Use: "reads NAME", Short: "Show where the reads of users with read_split go, and why", Args: cobra.ExactArgs(1),
		Long: `Show each proxy's read servers, and why a server gets no reads now. The second table
counts the reads that went to the primary, by reason. All counts begin with the proxy's start.`,
		RunE: func(cmd *cobra.Command, args []string) error {
			groups, err := lookup.Groups(cmd.Context(), a, args[0])
			if err != nil {
				return err
			}
			if len(groups) == 0 || groups[0].Detail == nil {
				return api.Errorf(api.KeyMissing, "there is no host group %q; \"zeroctl group list\" shows all", args[0])
			}
			reports := append([]api.ReadReport{}, groups[0].Detail.Reads...)
			return a.Printer.Answer(printer.Output{JSON: map[string]any{"reads": reports}, Text: func(t *text.Writer) { readsText(t, args[0], reports) }})
		},
	}
	complete.Arg(a, cmd, lookup.GroupNames)
	return cmd
}

func readsText(t *text.Writer, group string, reports []api.ReadReport) {
	if len(reports) == 0 {
		t.Line("No proxy splits the reads of host group %s. That needs a user with read_split: true.", group)
		return
	}
	var servers, reasons [][]any
	for _, r := range reports {
		for _, s := range r.Servers {
			state := text.Cell{Text: "serves", Style: text.Plain}
			if s.Unfit != "" {
				state.Text = "no reads: " + s.Unfit
			}
			servers = append(servers, []any{r.Proxy, s.Address, s.Weight, s.Reads, state})
		}
		for _, why := range slices.Sorted(maps.Keys(r.OnPrimary)) {
			if n := r.OnPrimary[why]; n > 0 {
				reasons = append(reasons, []any{r.Proxy, why, n, readReasons[why]})
			}
		}
	}
	t.Table([]string{"PROXY", "SERVER", "WEIGHT", "READS", "STATE"}, servers)
	if len(reasons) > 0 {
		t.Title("ON THE PRIMARY")
		t.Table([]string{"PROXY", "REASON", "READS", "MEANING"}, reasons)
	}
}
