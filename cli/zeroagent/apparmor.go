package main

import (
	"fmt"

	"github.com/spf13/cobra"

	"github.com/zerokeeper/zero/cli/internal/apparmor"
)

func apparmorCommand() *cobra.Command {
	var remove bool
	cmd := &cobra.Command{
		Use:   "apparmor",
		Short: "Let the database server use zero's work directories under AppArmor",
		Long: `apparmor adds the directories of backups, restores and clones to the AppArmor profile of
the server's package, in /etc/apparmor.d/local. The server needs no restart. On a host
without such a profile it does nothing. zero's package, zeroctl setup and zeroctl join
do this themselves.`,
		Example: "  sudo zeroagent apparmor",
		Args:    cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if remove {
				return apparmor.Local.Revoke(cmd.Context())
			}
			if err := apparmor.Local.Allow(cmd.Context()); err != nil {
				return err
			}
			for _, file := range apparmor.Local.Files() {
				fmt.Fprintln(cmd.OutOrStdout(), file, "lets the database server use zero's work directories")
			}
			return nil
		},
	}
	cmd.Flags().BoolVar(&remove, "remove", false, "remove zero's rules instead")
	return cmd
}
