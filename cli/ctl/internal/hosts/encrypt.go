package hosts

import (
	"context"

	"github.com/spf13/cobra"

	"github.com/zerokeeper/zero/cli/ctl/internal/app"
	"github.com/zerokeeper/zero/cli/ctl/internal/complete"
	"github.com/zerokeeper/zero/cli/ctl/internal/lookup"
	"github.com/zerokeeper/zero/cli/internal/setup"
)

// WithEncrypt adds "encrypt" to "zeroctl group".
func WithEncrypt(a *app.App, group *cobra.Command) *cobra.Command {
	var off bool
	cmd := (&hostCommand{app: a}).planned(&cobra.Command{
		Use: "encrypt GROUP", Short: "Turn TLS on between the proxies and a group's servers", Args: cobra.ExactArgs(1),
		Long: `For a group that "zeroctl setup" made. It first checks that every server has a certificate
of the group's CA. Nothing restarts. A new group is encrypted from the start.`,
	}, func(ctx context.Context, s setup.Session, args []string) (setup.Result, error) {
		return s.Encrypt(ctx, args[0], !off)
	})
	cmd.Flags().BoolVar(&off, "off", false, "turn it off")
	complete.Arg(a, cmd, lookup.GroupNames)
	group.AddCommand(cmd)
	return group
}
