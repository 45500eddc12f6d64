package groups

import (
	"time"

	"github.com/spf13/cobra"

	"github.com/zerokeeper/zero/cli/ctl/internal/app"
	"github.com/zerokeeper/zero/cli/ctl/internal/command"
	"github.com/zerokeeper/zero/cli/ctl/internal/complete"
	"github.com/zerokeeper/zero/cli/ctl/internal/exit"
	"github.com/zerokeeper/zero/cli/ctl/internal/lookup"
	"github.com/zerokeeper/zero/cli/ctl/internal/text"
	"github.com/zerokeeper/zero/transport/api"
)

// dropReplicaCommand is "zeroctl group drop-replica".
func dropReplicaCommand(a *app.App) *cobra.Command {
	request := api.ReplicaDropRequest{}
	cmd := &cobra.Command{
		Use: "drop-replica GROUP SERVER --reason TEXT", Short: "Remove a permanently lost replica from the semi-sync set", Args: cobra.ExactArgs(2),
		Long: `Forces a replica out of a host group's semi-sync set. A member may have acknowledged
writes, so a lossless failover waits for its report. A permanently lost replica never
reports.

A write that only this replica acknowledged is lost if the primary fails before another
replica has the write. First check that the other replicas replicate from the primary and have
caught up. Also check that the dropped server cannot reach the primary. A replica that
returns and replicates from the primary rejoins the set automatically.`,
		Example: "  zeroctl group drop-replica orders 10.0.0.3:3306 --reason \"host burnt down\"",
		RunE: func(cmd *cobra.Command, args []string) error {
			request.HostGroup, request.Address = args[0], args[1]
			if request.Reason == "" {
				return exit.Usagef("--reason is empty: say why, it is kept")
			}
			if err := lookup.ServerAddress(cmd.Context(), a, args[0], &request.Address); err != nil {
				return err
			}
			done := a.Printer.Progress("dropping %s from the semi-sync set of %s", request.Address, request.HostGroup)
			defer done()
			var answer api.ReplicaDropAnswer
			if err := a.Conn.Write(cmd.Context(), 0, api.ReplicaDrop, request, &answer); err != nil {
				return err
			}
			done()
			what := "dropped from the semi-sync set"
			if answer.GivenUp != "" {
				what += "; given up with it: " + answer.GivenUp
			}
			return a.Printer.Done("replica", request.Address, what)
		},
	}
	cmd.Flags().StringVar(&request.Reason, "reason", "", "reason to record")
	command.Require(cmd, "reason")
	complete.GroupAndServer(a, cmd)
	return cmd
}

// recordText warns of a degraded group, whose commits wait for no replica.
func recordText(t *text.Writer, g api.Group) {
	if d := g.Degraded; d != nil {
		what := "commits wait for no acknowledgement"
		if d.Restoring {
			what = "commits are about to wait for acknowledgements again"
		}
		if d.Alone {
			what += ", and no failover is lossless until a replica has caught up"
		}
		t.Marked(text.Bad, "degraded since %s by %s: %s; %s", time.UnixMilli(d.SinceMS).UTC().Format(time.RFC3339), d.By, d.Why, what)
	}
}
