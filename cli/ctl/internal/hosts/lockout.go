package hosts

import (
	"context"

	"github.com/spf13/cobra"

	"github.com/zerokeeper/zero/cli/ctl/internal/app"
	"github.com/zerokeeper/zero/cli/internal/setup"
)

// RepairLockoutCommand is "zeroctl repair lockout".
func RepairLockoutCommand(a *app.App) *cobra.Command {
	c := &hostCommand{app: a}
	cmd := c.planned(&cobra.Command{
		Use: "lockout", Short: "Give this host's server zero's accounts again, without a login", Args: cobra.NoArgs,
		Long: `Run it as root on a host of "zeroctl setup" whose server refuses its agent. It creates zero's
accounts outside the binary log. If the server refuses its administrator too, it is first
restarted with an init_file that resets that account. A container does the same at its start.`,
	}, func(ctx context.Context, s setup.Session, _ []string) (setup.Result, error) {
		return s.RestoreAccounts(ctx, c.options)
	})
	c.loginFlags(cmd)
	return cmd
}
