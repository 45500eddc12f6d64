package ctl

import (
	"github.com/spf13/cobra"

	"github.com/zerokeeper/zero/transport/api"
)

// groupReopenCommand is "zeroctl group reopen".
func (a *app) groupReopenCommand() *cobra.Command {
	request := api.GroupReopenRequest{}
	cmd := &cobra.Command{
		Use: "reopen GROUP --reason TEXT", Short: "Make a restarted primary writable although replicas may have more", Args: cobra.ExactArgs(1),
		Long: `A restarted primary stays read-only while it lacks what a replica has received, or while the
keepers cannot tell. This command gives those writes up. The primary skips its next GTIDs, and
every replica that has more needs a rebuild. To keep the writes, fail over instead.`,
		Example: "  zeroctl group reopen orders --reason \"restored to 14:30 on purpose\"",
		RunE: func(cmd *cobra.Command, args []string) error {
			if request.HostGroup = args[0]; request.Reason == "" {
				return usage("--reason is empty: say why, it is kept")
			}
			var answer api.GroupReopenAnswer
			if err := a.write(cmd.Context(), 0, api.GroupReopen, request, &answer); err != nil {
				return err
			}
			return a.done("group", request.HostGroup, "its primary becomes writable; given up: "+answer.GivenUp+
				"; now rebuild the replicas that status names, and take a full backup, because older backups do not lead to the new timeline")
		},
	}
	cmd.Flags().StringVar(&request.Reason, "reason", "", "reason to record")
	require(cmd, "reason")
	a.completeArg(cmd, a.groupNames)
	return cmd
}
