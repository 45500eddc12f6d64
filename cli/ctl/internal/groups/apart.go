package groups

import (
	"time"

	"github.com/spf13/cobra"

	"github.com/zerokeeper/zero/cli/ctl/internal/app"
	"github.com/zerokeeper/zero/cli/ctl/internal/complete"
	"github.com/zerokeeper/zero/cli/ctl/internal/exit"
	"github.com/zerokeeper/zero/cli/ctl/internal/lookup"
	"github.com/zerokeeper/zero/transport/api"
)

// handsOffWait covers the keepers' wait for a replica to leave the record.
const handsOffWait = 20 * time.Second

// handsOffCommand is "zeroctl group hands-off".
func handsOffCommand(a *app.App) *cobra.Command {
	var why string
	var length time.Duration
	cmd := &cobra.Command{
		Use: "hands-off GROUP SERVER on|off [--reason TEXT] [--for DURATION]", Short: "Start or end a replica's maintenance mode",
		Args: cobra.ExactArgs(3),
		Long: `With "on", the replica stops acknowledging and leaves the semi-sync set. Once the command has
returned, zero neither starts nor repoints its replication, and does not clone or promote it.
Its agent still keeps it read-only. The primary and the last acknowledging replica are refused.
After --for, or with "off", the server replicates from the current primary again.`,
		Example: "  zeroctl group hands-off orders db3 on --reason \"rescue a table\" --for 2h\n  zeroctl group hands-off orders db3 off",
		RunE: func(cmd *cobra.Command, args []string) error {
			on, err := onOff(args[2])
			switch {
			case err != nil:
				return err
			case on && why == "":
				return exit.Usagef("--reason is empty: say why; other operators will read it")
			case length < 0 || !on && length != 0 || length > 0 && length < time.Second:
				return exit.Usagef("--for goes with on, and is at least 1s")
			}
			if err := lookup.ServerAddress(cmd.Context(), a, args[0], &args[1]); err != nil {
				return err
			}
			request := api.GroupHandsOffRequest{HostGroup: args[0], Address: args[1], On: on, Reason: why, ForMS: length.Milliseconds()}
			if err := a.Conn.Write(cmd.Context(), handsOffWait, api.GroupHandsOff, request, nil); err != nil {
				return err
			}
			switch {
			case !on:
				return a.Printer.Done("replica", args[1], "has left maintenance mode")
			case length > 0:
				return a.Printer.Done("replica", args[1], "is in maintenance mode for "+length.String())
			}
			return a.Printer.Done("replica", args[1], "is in maintenance mode until that is turned off")
		},
	}
	cmd.Flags().StringVar(&why, "reason", "", "reason, shown to other operators; required with on")
	cmd.Flags().DurationVar(&length, "for", 0, "how long maintenance mode lasts (default: until turned off)")
	complete.GroupAndServer(a, cmd)
	return cmd
}

// relaxZonesCommand is "zeroctl group relax-zones".
func relaxZonesCommand(a *app.App) *cobra.Command {
	var why string
	cmd := &cobra.Command{
		Use: "relax-zones GROUP on|off [--reason TEXT]", Short: "Let replicas in the primary's zone acknowledge despite cross_zone_ack", Args: cobra.ExactArgs(2),
		Long: `With cross_zone_ack, writes wait while no replica outside the primary's zone acknowledges.
"on" lets every replica acknowledge; the loss of the primary's zone can then lose writes.
"off" applies the rule again, and is refused until a replica outside that zone is in the semi-sync set.`,
		Example: "  zeroctl group relax-zones orders on --reason \"zone b is down\"\n  zeroctl group relax-zones orders off",
		RunE: func(cmd *cobra.Command, args []string) error {
			on, err := onOff(args[1])
			switch {
			case err != nil:
				return err
			case on && why == "":
				return exit.Usagef("--reason is empty: say why; other operators will read it")
			}
			if err := a.Conn.Write(cmd.Context(), 0, api.GroupRelaxZones, api.GroupRelaxZonesRequest{HostGroup: args[0], On: on, Reason: why}, nil); err != nil {
				return err
			}
			if on {
				return a.Printer.Done("group", args[0], "lets replicas in the primary's zone acknowledge")
			}
			return a.Printer.Done("group", args[0], "follows its zone rule again")
		},
	}
	cmd.Flags().StringVar(&why, "reason", "", "reason, shown to other operators; required with on")
	complete.Arg(a, cmd, lookup.GroupNames)
	return cmd
}
