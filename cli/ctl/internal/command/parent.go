package command

import (
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/zerokeeper/zero/cli/ctl/internal/exit"
)

// Parent makes a parent command. An unknown subcommand is an error, not a help page.
func Parent(use, short string, below ...*cobra.Command) *cobra.Command {
	cmd := &cobra.Command{Use: use, Short: short, Args: cobra.NoArgs, RunE: func(cmd *cobra.Command, _ []string) error {
		later := slices.DeleteFunc(slices.Clone(cmd.Commands()), func(c *cobra.Command) bool { return slices.Contains(below, c) })
		shown := slices.DeleteFunc(slices.Concat(below, later), func(c *cobra.Command) bool { return c.Hidden })
		return exit.Usagef("%s needs a command: %s", cmd.CommandPath(), strings.Join(Names(shown), ", "))
	}}
	cmd.AddCommand(below...)
	return cmd
}

// Names returns the names of commands.
func Names(cmds []*cobra.Command) []string {
	out := make([]string, len(cmds))
	for i, c := range cmds {
		out[i] = c.Name()
	}
	return out
}
