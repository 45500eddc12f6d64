package repairs

import (
	"github.com/spf13/cobra"

	"github.com/zerokeeper/zero/cli/ctl/internal/app"
	"github.com/zerokeeper/zero/cli/ctl/internal/command"
	"github.com/zerokeeper/zero/cli/ctl/internal/complete"
	"github.com/zerokeeper/zero/cli/ctl/internal/groups"
	"github.com/zerokeeper/zero/cli/ctl/internal/hosts"
	"github.com/zerokeeper/zero/cli/ctl/internal/lookup"
	"github.com/zerokeeper/zero/cli/ctl/internal/users"
	"github.com/zerokeeper/zero/transport/api"
)

// Command is "zeroctl repair".
func Command(a *app.App) *cobra.Command {
	kind := func(name, short, long string) *cobra.Command {
		cmd := &cobra.Command{
			Use: name + " SERVER", Short: short, Long: long, Args: command.OneName, Example: "  zeroctl repair " + name + " db3",
			RunE: func(cmd *cobra.Command, args []string) error {
				target, err := lookup.FindServer(cmd.Context(), a, "", args[0])
				if err != nil {
					return err
				}
				done, err := groups.RepairServer(cmd.Context(), a, target.Group, target.Address, name)
				if err != nil {
					return err
				}
				return a.Printer.Done("server", target.Address, done)
			},
		}
		complete.Arg(a, cmd, lookup.AgentAddresses)
		return cmd
	}
	return command.Parent("repair", "Correct a server's accounts, or what its agent keeps about it",
		users.RepairAccountsCommand(a), hosts.RepairLockoutCommand(a),
		kind(api.RepairRebuilt, "Accept a replica that you have rebuilt by hand",
			"Tells the agent that SERVER has complete data again. A removed replication filter, a failed\nMySQL clone and drift then no longer count against it. \"zeroctl group verify\" checks its rows."),
		kind(api.RepairCreate, "Let the empty primary of a new host group open",
			"Lets SERVER open for writes although \"zeroagent supervise\" has just initialised it. The keepers\nrefuse unless the group has never run, and all its servers answer and are empty. A primary\nthat has data stays as it is."),
		kind(api.RepairUUID, "Restart a MySQL server under a new server_uuid",
			"Restarts a replica, or a primary that has stayed read-only since its start, under a new\nserver_uuid. Its agent needs --clone-start-command."),
		kind(api.RepairTLS, "Forget the TLS settings that a server last replicated with",
			"A primary's agent remembers how its server last replicated, and uses TLS again after a\nswitchover. Run this once the replicas have stopped using TLS."),
		kind(api.RepairOldData, "Delete the data that clones and in-place PITRs have replaced",
			"Deletes the data that clones and in-place PITRs have replaced on the host of SERVER. This\ncannot be undone. The server must be running, and no clone or in-place PITR may be."))
}
