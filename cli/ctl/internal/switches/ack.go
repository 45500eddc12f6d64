package switches

import (
	"fmt"

	"github.com/spf13/cobra"

	"github.com/zerokeeper/zero/cli/ctl/internal/app"
	"github.com/zerokeeper/zero/cli/ctl/internal/complete"
	"github.com/zerokeeper/zero/cli/ctl/internal/text"
	"github.com/zerokeeper/zero/transport/api"
)

func ackCommand(a *app.App) *cobra.Command {
	var why string
	cmd := &cobra.Command{
		Use: "ack ID [--reason TEXT]", Short: "Acknowledge a switch and allow the next automatic failover", Args: cobra.ExactArgs(1),
		Long: `An automatic failover blocks the host group's next automatic failover until an operator
acknowledges it. The block also ends after auto_ack_after (default 1h). The switch
record names the operator. From defaults version 2, a failover that lost nothing needs
no acknowledgement: its block ends when all servers are back, up to failovers_per_hour.`,
		Example: "  zeroctl switch ack orders-7 --reason \"power supply of db1, replaced\"",
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := a.Conn.Write(cmd.Context(), 0, api.SwitchAck, api.SwitchRef{ID: args[0], Reason: why}, nil); err != nil {
				return err
			}
			return a.Printer.Done("switch", args[0], "is acknowledged")
		},
	}
	cmd.Flags().StringVar(&why, "reason", "", "cause of the failover, for the record")
	complete.Arg(a, cmd, switchIDs)
	return cmd
}

// AckText describes a switch's acknowledgement, given or pending.
func AckText(s *api.Switch) string {
	switch {
	case s.Ack != nil && s.Ack.Reason != "":
		return fmt.Sprintf("by %s at %s: %s", s.Ack.By, text.Clock(s.Ack.Time), s.Ack.Reason)
	case s.Ack != nil:
		return fmt.Sprintf("by %s at %s", s.Ack.By, text.Clock(s.Ack.Time))
	case s.AckPending != nil && !s.AckPending.ArmsItself:
		return "NOT YET"
	}
	return ""
}
