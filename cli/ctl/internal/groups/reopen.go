package groups

import (
	"context"
	"time"

	"github.com/spf13/cobra"

	"github.com/zerokeeper/zero/cli/ctl/internal/app"
	"github.com/zerokeeper/zero/cli/ctl/internal/command"
	"github.com/zerokeeper/zero/cli/ctl/internal/complete"
	"github.com/zerokeeper/zero/cli/ctl/internal/exit"
	"github.com/zerokeeper/zero/cli/ctl/internal/lookup"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/wait"
)

// reopenCommand is "zeroctl group reopen".
func reopenCommand(a *app.App) *cobra.Command {
	request := api.GroupReopenRequest{RenewsUUID: true}
	cmd := &cobra.Command{
		Use: "reopen GROUP --reason TEXT", Short: "Make a restarted primary writable although replicas may have more", Args: cobra.ExactArgs(1),
		Long: `A restarted primary stays read-only while it lacks what a replica has received, or while the
keepers cannot tell. This command gives those writes up. The primary skips its next GTIDs, and
every replica that has more needs a rebuild. To keep the writes, fail over instead.
MySQL cannot skip GTIDs, so its primary is restarted under a new server_uuid.`,
		Example: "  zeroctl group reopen orders --reason \"restored to 14:30 on purpose\"",
		RunE: func(cmd *cobra.Command, args []string) error {
			request.HostGroup = args[0]
			if request.Reason == "" {
				return exit.Usagef("--reason is empty: say why, it is kept")
			}
			answer, err := reopen(cmd.Context(), a, request)
			if err != nil {
				return err
			}
			return a.Printer.Done("group", request.HostGroup, "its primary becomes writable; given up: "+answer.GivenUp+
				"; now rebuild the replicas that status names, and take a full backup, because older backups do not lead to the new timeline")
		},
	}
	cmd.Flags().StringVar(&request.Reason, "reason", "", "reason to record")
	command.Require(cmd, "reason")
	complete.Arg(a, cmd, lookup.GroupNames)
	return cmd
}

// comparedWithin bounds the wait for the keepers to compare a restarted primary with its replicas.
const comparedWithin = 30 * time.Second

// reopen sends the request, and renews a MySQL primary's UUID if the keepers ask for that.
func reopen(ctx context.Context, a *app.App, request api.GroupReopenRequest) (answer api.GroupReopenAnswer, err error) {
	if err = a.Conn.Write(ctx, 0, api.GroupReopen, request, &answer); err != nil || answer.NeedsUUID == "" {
		return answer, err
	}
	if _, err := RepairServer(ctx, a, request.HostGroup, answer.NeedsUUID, api.RepairUUID); err != nil {
		return answer, err
	}
	request.RenewsUUID = false
	for until := time.Now().Add(comparedWithin); ; {
		err = a.Conn.Write(ctx, 0, api.GroupReopen, request, &answer)
		if exit.APICode(err) != api.InvalidSwitch || time.Now().After(until) || !wait.Sleep(ctx, command.PollEvery) {
			return answer, err
		}
	}
}
