package clones

import (
	"context"

	"github.com/spf13/cobra"

	"github.com/zerokeeper/zero/cli/ctl/internal/app"
	"github.com/zerokeeper/zero/cli/ctl/internal/command"
	"github.com/zerokeeper/zero/cli/ctl/internal/complete"
	"github.com/zerokeeper/zero/cli/ctl/internal/connection"
	"github.com/zerokeeper/zero/cli/ctl/internal/exit"
	"github.com/zerokeeper/zero/cli/ctl/internal/lookup"
	"github.com/zerokeeper/zero/cli/ctl/internal/tasks"
	"github.com/zerokeeper/zero/transport/api"
)

// Command is "zeroctl clone".
func Command(a *app.App) *cobra.Command {
	below := []*cobra.Command{startCommand(a), statusCommand(a), cancelCommand(a)}
	for _, cmd := range below {
		complete.Arg(a, cmd, lookup.AgentAddresses)
	}
	return command.Parent("clone", "Rebuild a database server from another server of its host group", below...)
}

func startCommand(a *app.App) *cobra.Command {
	var request api.CloneStartRequest
	var noWait bool
	cmd := &cobra.Command{
		Use: "start SERVER", Short: "Replace a replica's data with a donor's", Args: command.OneName,
		Long: `Copies a donor's data to SERVER, restarts that server with the copy, and
starts replication. The command shows the progress until the clone ends. The clone
continues if the command is interrupted. MySQL deletes the old data when the copy begins,
unless its agent has --clone-beside and room for both.

Without room for both, --delete-first deletes what earlier clones have kept, and then the
server's data. The keepers repeat such a clone until it succeeds. From defaults version 2,
the flag is needed only if no two other servers have all the server's writes.

The keepers never replace a primary or the last copy of a received write, even with
--force. They also refuse during a switch, and while the primary is down.`,
		Example: "  zeroctl clone start db3 --force",
		RunE: func(cmd *cobra.Command, args []string) error {
			request.Address = args[0]
			if err := cloneServers(cmd.Context(), a, &request); err != nil {
				return err
			}
			return tasks.Start(cmd.Context(), a, api.CloneStart, request, noWait)
		},
	}
	cmd.Flags().StringVar(&request.Donor, "from", "", "`server` that gives the copy (default: a healthy replica, otherwise the primary)")
	complete.Flag(a, cmd, "from", lookup.AgentAddresses)
	cmd.Flags().BoolVar(&request.Force, "force", false, "replace a server that has data or does not answer")
	cmd.Flags().BoolVar(&request.DeleteFirst, "delete-first", false, "if the volume has no room for both, delete the old data before the copy; implies --force")
	cmd.Flags().BoolVar(&request.HoldWrites, "hold-writes", false, "if no other replica acknowledges, stop all writes until the clone ends")
	cmd.Flags().BoolVar(&noWait, "no-wait", false, "return when the clone has started")
	return cmd
}

// cloneServers puts addresses into a request. It looks for the donor in the host group of the server that is rebuilt.
func cloneServers(ctx context.Context, a *app.App, request *api.CloneStartRequest) error {
	if request.Donor == "" || connection.CheckAddress(request.Donor) == nil {
		return lookup.ServerAddress(ctx, a, "", &request.Address)
	}
	target, err := lookup.FindServer(ctx, a, "", request.Address)
	if err != nil {
		return err
	}
	request.Address = target.Address
	return lookup.ServerAddress(ctx, a, target.Group, &request.Donor)
}

func statusCommand(a *app.App) *cobra.Command {
	var wait bool
	cmd := &cobra.Command{
		Use: "status [SERVER]", Short: "List the clones, or show one server's last clone", Args: cobra.MaximumNArgs(1),
		Long:    "Lists the running and the recent clones. With SERVER, the command shows that server's\nlast clone, and exits with 1 if that clone ended without success.",
		Example: "  zeroctl clone status 10.0.0.3:3306 --wait",
		RunE: func(cmd *cobra.Command, args []string) error {
			request := api.TaskListRequest{Kind: api.TaskClone}
			if len(args) == 0 && !wait {
				return tasks.List(cmd.Context(), a, request)
			}
			if len(args) == 0 || args[0] == "" {
				return exit.Usagef("name the server")
			}
			if err := lookup.ServerAddress(cmd.Context(), a, "", &args[0]); err != nil {
				return err
			}
			request.Address, request.Limit = args[0], 1
			var answer api.TaskListAnswer
			switch err := a.Conn.Read(cmd.Context(), api.TaskList, request, &answer); {
			case err != nil:
				return err
			case len(answer.Tasks) == 0:
				return exit.BadInputf("the keepers know no clone of %s", args[0])
			case wait:
				return tasks.Finish(cmd.Context(), a, answer.Tasks[0], api.TaskDone)
			}
			return tasks.Show(a, answer.Tasks[0], api.TaskDone)
		},
	}
	cmd.Flags().BoolVar(&wait, "wait", false, "show the progress until the server's clone ends")
	return cmd
}

func cancelCommand(a *app.App) *cobra.Command {
	var force bool
	cmd := &cobra.Command{
		Use: "cancel SERVER", Short: "Stop a clone; MariaDB keeps the old data, but MySQL can be left without data", Args: command.OneName,
		Long: "Stops the clone of SERVER, and waits until the agent confirms the end.\n" +
			"A MariaDB server gets its old data back, unless that was deleted to make room.\n" +
			"MySQL deletes the old data when the copy begins,\n" +
			"so a MySQL server is left without data, unless it copies beside the data (--clone-beside).\n" +
			"auto_clone then leaves the server alone for 24 hours.",
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := lookup.ServerAddress(cmd.Context(), a, "", &args[0]); err != nil {
				return err
			}
			var task api.Task
			if err := a.Conn.Write(cmd.Context(), 0, api.CloneCancel, api.CloneCancelRequest{Address: args[0], Force: force}, &task); err != nil {
				return err
			}
			return tasks.Finish(cmd.Context(), a, task, api.TaskCancelled)
		},
	}
	cmd.Flags().BoolVar(&force, "force", false, "also cancel a clone that could not keep the old data")
	return cmd
}
