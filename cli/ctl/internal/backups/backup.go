package backups

import (
	"strings"

	"github.com/spf13/cobra"

	"github.com/zerokeeper/zero/cli/ctl/internal/app"
	"github.com/zerokeeper/zero/cli/ctl/internal/command"
	"github.com/zerokeeper/zero/cli/ctl/internal/complete"
	"github.com/zerokeeper/zero/cli/ctl/internal/exit"
	"github.com/zerokeeper/zero/cli/ctl/internal/lookup"
	"github.com/zerokeeper/zero/cli/ctl/internal/tasks"
	"github.com/zerokeeper/zero/transport/api"
)

// Command is "zeroctl backup".
func Command(a *app.App) *cobra.Command {
	below := []*cobra.Command{createCommand(a), cancelCommand(a), statusCommand(a)}
	return command.Parent("backup", "Full backups, and restores to a point in time", append(below, StorageCommands(a)...)...)
}

func createCommand(a *app.App) *cobra.Command {
	var request api.BackupCreateRequest
	var noWait bool
	cmd := &cobra.Command{
		Use: "create GROUP", Short: "Take a full backup now", Args: command.OneName,
		Long:    "An agent copies its server to its backup repository, and reads the copy back.",
		Example: "  zeroctl backup create orders",
		RunE: func(cmd *cobra.Command, args []string) error {
			request.HostGroup = args[0]
			if err := lookup.ServerAddress(cmd.Context(), a, args[0], &request.Address); err != nil {
				return err
			}
			return tasks.Start(cmd.Context(), a, api.BackupCreate, request, noWait)
		},
	}
	cmd.Flags().StringVar(&request.Address, "from", "", "`server` to copy; by default the keepers prefer a replica")
	complete.Server(a, cmd, "from")
	cmd.Flags().BoolVar(&noWait, "no-wait", false, "return once the backup has started")
	complete.Arg(a, cmd, lookup.GroupNames)
	return cmd
}

func cancelCommand(a *app.App) *cobra.Command {
	cmd := &cobra.Command{
		Use: "cancel GROUP", Short: "Stop the running full backup", Args: command.OneName,
		Long: `Returns when the agent has released the server's locks, and removed what it had stored.
After a scheduled backup is cancelled, the schedule goes on with the next one.`,
		Example: "  zeroctl backup cancel orders",
		RunE: func(cmd *cobra.Command, args []string) error {
			var task api.Task
			err := a.Conn.Write(cmd.Context(), 0, api.BackupCancel, api.WorkRef{HostGroup: args[0]}, &task)
			if exit.APICode(err) == api.UnknownRequest {
				return api.Errorf(api.UpgradeFirst, "the leading keeper is too old to cancel a backup: upgrade the keepers")
			} else if err != nil {
				return err
			}
			return tasks.Finish(cmd.Context(), a, task, api.TaskCancelled)
		},
	}
	complete.Arg(a, cmd, lookup.GroupNames)
	return cmd
}

func statusCommand(a *app.App) *cobra.Command {
	var binlog bool
	cmd := &cobra.Command{
		Use: "status [GROUP]", Short: "Show running and recent backups, including failed ones", Args: cobra.MaximumNArgs(1),
		Example: "  zeroctl backup status orders",
		RunE: func(cmd *cobra.Command, args []string) error {
			request := api.TaskListRequest{Kind: api.TaskBackup, HostGroup: strings.Join(args, "")}
			if binlog {
				request.Kind = api.TaskBinlog
			}
			return tasks.List(cmd.Context(), a, request)
		},
	}
	cmd.Flags().BoolVar(&binlog, "binlog", false, "show the requested backups of binary logs instead")
	complete.Arg(a, cmd, lookup.GroupNames)
	return cmd
}
