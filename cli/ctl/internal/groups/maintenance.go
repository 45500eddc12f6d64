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

func onOff(word string) (bool, error) {
	switch word {
	case "on":
		return true, nil
	case "off":
		return false, nil
	}
	return false, exit.Usagef("%q: want on or off", word)
}

func maintenanceCommand(a *app.App) *cobra.Command {
	var why string
	var length time.Duration
	cmd := &cobra.Command{
		Use: "maintenance NAME on|off [--reason TEXT] [--for DURATION]", Short: "Pause automatic failover of a host group", Args: cobra.ExactArgs(2),
		Long: `With "on", the keepers start no automatic failover of the group and refuse the
proxies' switch requests. An operator can still switch; the switch record then notes the
pause. The pause ends after --for, or with "off".`,
		Example: "  zeroctl group maintenance orders on --reason \"new disks in db1\" --for 2h\n  zeroctl group maintenance orders off",
		RunE: func(cmd *cobra.Command, args []string) error {
			on, err := onOff(args[1])
			switch {
			case err != nil:
				return err
			case on && why == "":
				return exit.Usagef("--reason is empty: say why; other operators will read it")
			case length < 0 || !on && length != 0:
				return exit.Usagef("--for goes with on, and is above 0")
			}
			request := api.GroupMaintenanceRequest{HostGroup: args[0], On: on, Reason: why, ForMS: length.Milliseconds()}
			if err := a.Conn.Write(cmd.Context(), 0, api.GroupMaintenance, request, nil); err != nil {
				return err
			}
			said := "has automatic failover paused until the pause is turned off"
			if length > 0 {
				said = "has automatic failover paused for " + length.String()
			}
			if !on {
				said = "no longer has automatic failover paused"
			}
			return a.Printer.Done("group", args[0], said)
		},
	}
	cmd.Flags().StringVar(&why, "reason", "", "reason, shown to other operators; required with on")
	cmd.Flags().DurationVar(&length, "for", 0, "length of the pause (default: until turned off)")
	complete.Arg(a, cmd, lookup.GroupNames)
	return cmd
}

// BrakeCommand is "zeroctl brake".
func BrakeCommand(a *app.App) *cobra.Command {
	var why string
	cmd := &cobra.Command{
		Use: "brake on|off [--reason TEXT]", Short: "Pause automatic failover in the whole cluster", Args: cobra.ExactArgs(1),
		Long: `With "on", the keepers start no automatic failover and refuse the proxies'
switch requests. An operator can still switch. "zeroctl status" shows the pause first
and exits with 5.`,
		Example: "  zeroctl brake on --reason \"network maintenance\"\n  zeroctl brake off",
		RunE: func(cmd *cobra.Command, args []string) error {
			on, err := onOff(args[0])
			switch {
			case err != nil:
				return err
			case on && why == "":
				return exit.Usagef("--reason is empty: say why; other operators will read it")
			}
			if err := a.Conn.Write(cmd.Context(), 0, api.BrakeSet, api.BrakeRequest{On: on, Reason: why}, nil); err != nil {
				return err
			}
			if on {
				return a.Printer.Done("brake", "on:", "automatic failover is paused")
			}
			return a.Printer.Done("brake", "off:", "automatic failover follows each host group's rules again")
		},
	}
	cmd.Flags().StringVar(&why, "reason", "", "reason, shown to other operators; required with on")
	return cmd
}
