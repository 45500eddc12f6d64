package command

import (
	"github.com/spf13/cobra"

	"github.com/zerokeeper/zero/cli/ctl/internal/app"
	"github.com/zerokeeper/zero/cli/ctl/internal/complete"
)

// ByName makes a command that sends one request about its argument, and then prints "KIND NAME RESULT".
func ByName(a *app.App, use, short string, names complete.Source, kind, result, request string, body func(name string) any) *cobra.Command {
	cmd := &cobra.Command{Use: use, Short: short, Args: OneName, RunE: func(cmd *cobra.Command, args []string) error {
		if err := a.Conn.Write(cmd.Context(), 0, request, body(args[0]), nil); err != nil {
			return err
		}
		return a.Printer.Done(kind, args[0], result)
	}}
	complete.Arg(a, cmd, names)
	return cmd
}
