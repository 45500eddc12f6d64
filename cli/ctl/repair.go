package ctl

import (
	"context"
	"crypto/rand"
	"time"

	"github.com/spf13/cobra"

	"github.com/zerokeeper/zero/transport/api"
)

// repairWait bounds the wait for a server's restart.
const repairWait = 2 * time.Hour

// repairCommand is "zeroctl repair".
func repairCommand(a *app) *cobra.Command {
	kind := func(name, short, long string) *cobra.Command {
		cmd := &cobra.Command{
			Use: name + " SERVER", Short: short, Long: long, Args: oneName, Example: "  zeroctl repair " + name + " db3",
			RunE: func(cmd *cobra.Command, args []string) error {
				target, err := a.findServer(cmd.Context(), "", args[0])
				if err != nil {
					return err
				}
				done, err := repair(cmd.Context(), a, target.group, target.address, name)
				if err != nil {
					return err
				}
				return a.done("server", target.address, done)
			},
		}
		a.completeArg(cmd, a.agentAddresses)
		return cmd
	}
	return group("repair", "Correct a server's accounts, or what its agent keeps about it",
		repairAccountsCommand(a), repairLockoutCommand(a),
		kind(api.RepairRebuilt, "Accept a replica that you have rebuilt by hand",
			"Tells the agent that SERVER has complete data again. A removed replication filter, a failed\nMySQL clone and drift then no longer count against it. \"zeroctl group verify\" checks its rows."),
		kind(api.RepairCreate, "Let the empty primary of a new host group open",
			"Lets SERVER open for writes although \"zeroagent supervise\" has just initialised it. The keepers\nrefuse unless the group has never run, and all its servers answer and are empty. A primary\nthat has data stays as it is."),
		kind(api.RepairUUID, "Restart a MySQL server under a new server_uuid",
			"Restarts a replica, or a primary that has stayed read-only since its start, under a new\nserver_uuid. Its agent needs --clone-start-command."),
		kind(api.RepairTLS, "Forget the TLS settings that a server last replicated with",
			"A primary's agent remembers how its server last replicated, and uses TLS again after a\nswitchover. Run this once the replicas have stopped using TLS."),
		kind(api.RepairOldData, "Delete the data that clones and rewinds have replaced",
			"Deletes the data that clones and rewinds have replaced on the host of SERVER. This cannot\nbe undone. The server must run, and no clone or rewind may."))
}

// repair asks for a repair, waits for its restart if it has one, and says what was done.
func repair(ctx context.Context, a *app, group, address, kind string) (string, error) {
	var answer api.RepairAnswer
	err := a.write(ctx, 0, api.ServerRepair, api.RepairRequest{ID: rand.Text(), Address: address, Kind: kind}, &answer)
	if codeOf(err) == api.UnknownRequest {
		return "", api.Errorf(api.UpgradeFirst, "the leading keeper knows no repairs: upgrade the keepers")
	}
	if err == nil && answer.Restart != "" {
		r := &rollingRestart{app: a, Group: group, limit: repairWait}
		r.say("restarting %s under a new server_uuid", address)
		err = r.awaitRestart(ctx, address, answer.Restart)
	}
	return answer.Done, err
}
