package tunnels

import (
	"github.com/spf13/cobra"

	"github.com/zerokeeper/zero/cli/ctl/internal/app"
	"github.com/zerokeeper/zero/cli/ctl/internal/exit"
	resetting "github.com/zerokeeper/zero/cli/internal/reset"
)

func tunnelResetCommand(a *app.App) *cobra.Command {
	var dir string
	cmd := &cobra.Command{
		Use: "reset --dir DIR", Short: "Set a stopped client's identity aside", Args: cobra.NoArgs,
		Long:    "At its next start, the client registers as a new one, without port forwards.",
		Example: "  zeroctl tunnel reset --dir ~/.zero/tunnel",
		RunE: func(*cobra.Command, []string) error {
			done, err := resetting.SetAside(dir, "client.json")
			if err != nil {
				return exit.BadInputf("%v", err)
			}
			return a.Printer.Done("client", dir, done)
		},
	}
	tunnelDirFlag(cmd, &dir)
	return cmd
}
