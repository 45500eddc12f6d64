package command

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/zerokeeper/zero/cli/ctl/internal/app"
	"github.com/zerokeeper/zero/cli/ctl/internal/complete"
	"github.com/zerokeeper/zero/cli/ctl/internal/exit"
	"github.com/zerokeeper/zero/cli/ctl/internal/lookup"
)

// AcceptArguments makes every command below cmd take its host group as an argument, and say in plain words what is
// wrong with its arguments.
func AcceptArguments(a *app.App, cmd *cobra.Command) {
	for _, below := range cmd.Commands() {
		AcceptArguments(a, below)
	}
	if cmd.Args == nil {
		return
	}
	if cmd.Flags().Lookup("group") != nil && len(placeholders(cmd)) == 0 {
		GroupArgument(a, cmd)
	}
	check := cmd.Args
	cmd.Args = func(cmd *cobra.Command, args []string) error {
		err := check(cmd, args)
		if _, worded := errors.AsType[*exit.Error](err); err == nil || worded {
			return err
		}
		return wrongArguments(cmd, args, err)
	}
}

// GroupArgument lets the only argument of a command stand for --group.
func GroupArgument(a *app.App, cmd *cobra.Command) {
	if len(placeholders(cmd)) == 0 {
		cmd.Use = strings.Replace(cmd.Use, cmd.Name(), cmd.Name()+" [GROUP]", 1)
	}
	cmd.Args = func(cmd *cobra.Command, args []string) error {
		if len(args) == 0 {
			return nil
		}
		if err := OneName(cmd, args); err != nil {
			return err
		}
		if flag := cmd.Flags().Lookup("group"); flag.Changed && flag.Value.String() != args[0] {
			return exit.Usagef("the argument %q and --group %q name two host groups: give one", args[0], flag.Value)
		}
		return cmd.Flags().Set("group", args[0])
	}
	complete.Arg(a, cmd, lookup.GroupNames)
}

// placeholders returns the words of a command's usage line that stand for arguments. Optional ones are in brackets.
func placeholders(cmd *cobra.Command) []string {
	words := strings.Fields(cmd.Use)[1:]
	if i := slices.IndexFunc(words, func(w string) bool { return strings.HasPrefix(strings.TrimPrefix(w, "["), "--") }); i >= 0 {
		return words[:i]
	}
	return words
}

// wrongArguments words cobra's refusal of a number of arguments.
func wrongArguments(cmd *cobra.Command, args []string, refusal error) error {
	words := placeholders(cmd)
	switch {
	case cmd.HasSubCommands() && len(words) == 0 && len(args) > 0:
		return exit.Usagef("unknown command %q for %q%s", args[0], cmd.CommandPath(), suggestion(cmd, args[0]))
	case len(args) > len(words):
		return exit.Usagef("the argument %q is one too many", args[len(words)])
	case len(args) < len(words) && !strings.HasPrefix(words[len(args)], "["):
		return exit.Usagef("%s is missing", words[len(args)])
	}
	return refusal
}

// suggestion names the commands that resemble a word. It also looks one level further down, where a command has exactly that name.
func suggestion(cmd *cobra.Command, word string) string {
	cmd.SuggestionsMinimumDistance = 2
	var found []string
	for _, name := range cmd.SuggestionsFor(word) {
		found = append(found, fmt.Sprintf("%q", cmd.CommandPath()+" "+name))
	}
	for _, below := range cmd.Commands() {
		if slices.Contains(Names(below.Commands()), word) {
			found = append(found, fmt.Sprintf("%q", below.CommandPath()+" "+word))
		}
	}
	if len(found) == 0 {
		return ""
	}
	return "; did you mean " + strings.Join(found[:min(len(found), 4)], " or ") + "?"
}

// MissingFlags names the required flags that the command line lacks.
func MissingFlags(cmd *cobra.Command) error {
	var missing []string
	cmd.Flags().VisitAll(func(f *pflag.Flag) {
		if slices.Contains(f.Annotations[cobra.BashCompOneRequiredFlag], "true") && !f.Changed {
			missing = append(missing, "--"+f.Name)
		}
	})
	switch len(missing) {
	case 0:
		return nil
	case 1:
		return exit.Usagef("%s is missing", missing[0])
	}
	return exit.Usagef("%s are missing", strings.Join(missing, " and "))
}

// OneName requires one argument. It refuses an empty one, such as an unset variable, which some requests read as "all".
func OneName(cmd *cobra.Command, args []string) error {
	if len(args) == 1 && args[0] == "" {
		return exit.Usagef("the argument is empty")
	}
	return cobra.ExactArgs(1)(cmd, args)
}
