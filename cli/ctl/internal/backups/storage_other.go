//go:build !linux || portable

package backups

import (
	"github.com/spf13/cobra"

	"github.com/zerokeeper/zero/cli/ctl/internal/app"
	"github.com/zerokeeper/zero/cli/ctl/internal/exit"
)

// StorageCommands refuse, because the code for storages and restores runs only on Linux.
func StorageCommands(*app.App) (refusing []*cobra.Command) {
	for _, name := range []string{"enable", "disable", "list", "verify", "restore", "drill", "find", "rewind", "fetch", "adopt", "keygen", "allow-plain", "clean-load"} {
		refusing = append(refusing, &cobra.Command{
			Use: name, Short: "Needs Linux", DisableFlagParsing: true,
			RunE: func(cmd *cobra.Command, _ []string) error {
				return exit.BadInputf("%s needs Linux: run it on a database host, or on another Linux host that reaches the backup repository", cmd.CommandPath())
			},
		})
	}
	return refusing
}
