package ctl

import (
	"github.com/spf13/cobra"

	resetting "github.com/zerokeeper/zero/cli/internal/reset"
)

func tunnelResetCommand(a *app) *cobra.Command {
	var dir string
	cmd := &cobra.Command{
		Use: "reset --dir DIR", Short: "Set a stopped client's identity aside", Args: cobra.NoArgs,
		Long:    "At its next start, the client registers as a new one, without port forwards.",
		Example: "  zeroctl tunnel reset --dir ~/.zero/tunnel",
		RunE: func(*cobra.Command, []string) error {
			done, err := resetting.SetAside(dir, "client.json")
			if err != nil {
				return badInput("%v", err)
			}
			return a.done("client", dir, done)
		},
	}
	tunnelDirFlag(cmd, &dir)
	return cmd
}
