package groups

import (
	"cmp"
	"time"

	"github.com/spf13/cobra"

	"github.com/zerokeeper/zero/cli/ctl/internal/app"
	"github.com/zerokeeper/zero/cli/ctl/internal/complete"
	"github.com/zerokeeper/zero/cli/ctl/internal/exit"
	"github.com/zerokeeper/zero/cli/ctl/internal/lookup"
	"github.com/zerokeeper/zero/transport/api"
)

func writeAloneCommand(a *app.App) *cobra.Command {
	var why string
	var length time.Duration
	cmd := &cobra.Command{
		Use: "write-alone NAME --for DURATION", Short: "Allow asynchronous fallback for a time: writes go on without replicas", Args: cobra.ExactArgs(1),
		Long: `During that time the primary goes on whenever no replica acknowledges. Those writes have
one copy, and are lost if its disk is lost. No replica is promoted until one has caught up.
Afterwards commits wait for a replica again. Repeat the command to change the end.`,
		Example: "  zeroctl group write-alone orders --for 2h\n  zeroctl group write-alone orders --for 0",
		RunE: func(cmd *cobra.Command, args []string) error {
			if !cmd.Flags().Changed("for") || length != 0 && length < time.Second {
				return exit.Usagef("--for: give a time such as 2h, or 0 to end it")
			}
			request := api.GroupWriteAloneRequest{HostGroup: args[0], ForMS: length.Milliseconds(), Reason: cmp.Or(why, "no reason given")}
			if err := a.Conn.Write(cmd.Context(), 0, api.GroupWriteAlone, request, nil); err != nil {
				return err
			}
			if length == 0 {
				return a.Printer.Done("group", args[0], "waits for a replica at each commit")
			}
			return a.Printer.Done("group", args[0], "may write without replicas for "+length.String()+"; those writes have one copy")
		},
	}
	cmd.Flags().DurationVar(&length, "for", 0, "how long, up to 168h; 0 ends it now")
	cmd.Flags().StringVar(&why, "reason", "", "reason, shown to other operators")
	complete.Arg(a, cmd, lookup.GroupNames)
	return cmd
}
