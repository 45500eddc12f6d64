package ctl

import (
	"strings"

	"github.com/spf13/cobra"

	"github.com/zerokeeper/zero/transport/api"
)

// backupCommand is "zeroctl backup".
func (a *app) backupCommand() *cobra.Command {
	below := []*cobra.Command{a.backupCreateCommand(), a.backupStatusCommand()}
	return group("backup", "Full backups, and restores to a point in time", append(below, a.storageCommands()...)...)
}

func (a *app) backupCreateCommand() *cobra.Command {
	var request api.BackupCreateRequest
	var noWait bool
	cmd := &cobra.Command{
		Use: "create GROUP", Short: "Take a full backup now", Args: oneName,
		Long:    "An agent copies its server to its backup repository, and reads the copy back.",
		Example: "  zeroctl backup create orders",
		RunE: func(cmd *cobra.Command, args []string) error {
			request.HostGroup = args[0]
			if err := a.serverAddress(cmd.Context(), args[0], &request.Address); err != nil {
				return err
			}
			return a.startTask(cmd.Context(), api.BackupCreate, request, noWait)
		},
	}
	cmd.Flags().StringVar(&request.Address, "from", "", "`server` to copy; by default the keepers prefer a replica")
	a.completeServer(cmd, "from")
	cmd.Flags().BoolVar(&noWait, "no-wait", false, "return once the backup has started")
	a.completeArg(cmd, a.groupNames)
	return cmd
}

func (a *app) backupStatusCommand() *cobra.Command {
	var binlog bool
	cmd := &cobra.Command{
		Use: "status [GROUP]", Short: "Show running and recent backups, including failed ones", Args: cobra.MaximumNArgs(1),
		Example: "  zeroctl backup status orders",
		RunE: func(cmd *cobra.Command, args []string) error {
			request := api.TaskListRequest{Kind: api.TaskBackup, HostGroup: strings.Join(args, "")}
			if binlog {
				request.Kind = api.TaskBinlog
			}
			return a.listTasks(cmd.Context(), request)
		},
	}
	cmd.Flags().BoolVar(&binlog, "binlog", false, "show the requested backups of binary logs instead")
	a.completeArg(cmd, a.groupNames)
	return cmd
}
