//go:build !linux || portable

package ctl

import "github.com/spf13/cobra"

// storageCommands refuse, because the code for storages and restores runs only on Linux.
func (a *app) storageCommands() (refusing []*cobra.Command) {
	for _, name := range []string{"enable", "disable", "list", "verify", "restore", "drill", "find", "rewind", "fetch", "adopt", "keygen", "allow-plain", "clean-load"} {
		refusing = append(refusing, &cobra.Command{
			Use: name, Short: "Needs Linux", DisableFlagParsing: true,
			RunE: func(cmd *cobra.Command, _ []string) error {
				return badInput("%s needs Linux: run it on a database host, or on another Linux host that reaches the backup repository", cmd.CommandPath())
			},
		})
	}
	return refusing
}
