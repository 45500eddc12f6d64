package complete

import (
	"cmp"
	"context"
	"time"

	"github.com/spf13/cobra"

	"github.com/zerokeeper/zero/cli/ctl/internal/app"
	"github.com/zerokeeper/zero/cli/ctl/internal/lists"
	"github.com/zerokeeper/zero/cli/ctl/internal/lookup"
)

// completeTimeout bounds one shell completion.
const completeTimeout = time.Second

// Source lists candidates for shell completion.
type Source func(ctx context.Context, a *app.App) ([]string, error)

// Candidates asks a source. A shell gets nothing when the keepers do not answer.
func Candidates(a *app.App, cmd *cobra.Command, s Source) ([]string, cobra.ShellCompDirective) {
	ctx, cancel := context.WithTimeout(cmd.Context(), completeTimeout)
	defer cancel()
	out, err := s(ctx, a)
	if err != nil {
		cobra.CompDebugln("zeroctl: "+err.Error(), false)
		return nil, cobra.ShellCompDirectiveNoFileComp | cobra.ShellCompDirectiveError
	}
	return out, cobra.ShellCompDirectiveNoFileComp
}

// Flag lets a shell complete a flag.
func Flag(a *app.App, cmd *cobra.Command, flag string, s Source) {
	// Registration fails only for an unknown flag; a test completes each flag.
	_ = cmd.RegisterFlagCompletionFunc(flag, func(cmd *cobra.Command, _ []string, _ string) ([]string, cobra.ShellCompDirective) {
		return Candidates(a, cmd, s)
	})
}

// Arg lets a shell complete the first argument.
func Arg(a *app.App, cmd *cobra.Command, s Source) {
	cmd.ValidArgsFunction = func(cmd *cobra.Command, args []string, _ string) ([]string, cobra.ShellCompDirective) {
		if len(args) > 0 {
			return nil, cobra.ShellCompDirectiveNoFileComp
		}
		return Candidates(a, cmd, s)
	}
}

// Server lets a shell complete a flag with the servers of the command's host group.
func Server(a *app.App, cmd *cobra.Command, flag string) {
	// Registration fails only for an unknown flag.
	_ = cmd.RegisterFlagCompletionFunc(flag, func(cmd *cobra.Command, args []string, _ string) ([]string, cobra.ShellCompDirective) {
		group := ""
		if f := cmd.Flags().Lookup("group"); len(args) > 0 {
			group = args[0]
		} else if f != nil {
			group = f.Value.String()
		}
		return Candidates(a, cmd, serversOf(group))
	})
}

// GroupAndServer lets a shell complete the arguments GROUP SERVER.
func GroupAndServer(a *app.App, cmd *cobra.Command) {
	cmd.ValidArgsFunction = func(cmd *cobra.Command, args []string, _ string) ([]string, cobra.ShellCompDirective) {
		switch len(args) {
		case 0:
			return Candidates(a, cmd, lookup.GroupNames)
		case 1:
			return Candidates(a, cmd, serversOf(args[0]))
		}
		return nil, cobra.ShellCompDirectiveNoFileComp
	}
}

func serversOf(group string) Source {
	return func(ctx context.Context, a *app.App) ([]string, error) {
		list, err := lookup.Servers(ctx, a, group)
		return lists.Map(list, func(s lookup.Server) string { return cmp.Or(s.Name, s.Address) + "\t" + s.Address }), err
	}
}
