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
		later := slices.DeleteFunc(Names(cmd.Commands()), func(name string) bool { return slices.Contains(Names(below), name) })
		return exit.Usagef("%s needs a command: %s", cmd.CommandPath(), strings.Join(append(Names(below), later...), ", "))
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
