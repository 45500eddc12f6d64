package identities

import (
	"context"
	"slices"

	"github.com/spf13/cobra"

	"github.com/zerokeeper/zero/cli/ctl/internal/app"
	"github.com/zerokeeper/zero/cli/ctl/internal/exit"
	"github.com/zerokeeper/zero/cli/ctl/internal/printer"
	"github.com/zerokeeper/zero/cli/ctl/internal/text"
	"github.com/zerokeeper/zero/transport/api"
)

func standingCommand(a *app.App) *cobra.Command {
	request := api.TokenRequest{Standing: true}
	cmd := &cobra.Command{
		Use: "standing proxy|agent", Short: "Make a join file for containers, which does not expire",
		Long: `Prints the join file for all agents, or for all proxies of one cluster, and withdraws the former
one. It enrols any free name until "zeroctl trust withdraw". Enrolled daemons stay.`,
		Example:   "  zeroctl trust standing proxy --cluster main > zeroproxy.join",
		ValidArgs: []string{api.RoleProxy, api.RoleAgent}, Args: cobra.MatchAll(cobra.ExactArgs(1), cobra.OnlyValidArgs),
		RunE: func(cmd *cobra.Command, args []string) error {
			if request.Role = args[0]; (request.Role == api.RoleProxy) != (request.Cluster != "") {
				return exit.Usagef("the proxies' file needs --cluster, and the agents' file takes none")
			}
			var answer api.TokenAnswer
			if err := writeTrust(cmd.Context(), a, api.TrustToken, request, &answer); err != nil {
				return err
			}
			a.Printer.Note("Replace zero%s.join with this secret now. A former standing secret enrols nobody any more.", request.Role)
			return a.Printer.Answer(printer.Output{JSON: answer, Text: func(t *text.Writer) { t.Line("%s", answer.Token) }})
		},
	}
	cmd.Flags().StringVar(&request.Cluster, "cluster", "", "the proxies' cluster")
	return cmd
}

// hasStanding reports whether the fleet has a standing secret.
func hasStanding(ctx context.Context, a *app.App) (bool, error) {
	s, err := readTrust(ctx, a)
	return slices.ContainsFunc(s.Tokens, func(p api.PendingToken) bool { return p.Standing }), err
}
