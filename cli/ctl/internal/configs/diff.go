package configs

import (
	"context"
	"strings"

	"github.com/spf13/cobra"

	"github.com/zerokeeper/zero/cli/ctl/internal/app"
	"github.com/zerokeeper/zero/cli/ctl/internal/command"
	"github.com/zerokeeper/zero/cli/ctl/internal/complete"
	"github.com/zerokeeper/zero/cli/ctl/internal/exit"
	"github.com/zerokeeper/zero/cli/ctl/internal/input"
	"github.com/zerokeeper/zero/cli/ctl/internal/printer"
	"github.com/zerokeeper/zero/cli/ctl/internal/text"
	"github.com/zerokeeper/zero/cli/internal/confedit"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/conf"
)

// liveName stands for the live version in "config diff".
const liveName = "live"

func diffCommand(a *app.App, f *Flags) *cobra.Command {
	cmd := ClusterFlag(command.ConsistencyFlag(a, &cobra.Command{
		Use: "diff A [B]", Short: "Show what changes from one version or file to another", Args: cobra.RangeArgs(1, 2),
		Long: `Shows what changes from A to B, or from the live version to A. Each is a version
(1.0.3), "live", a file, or - for the standard input. Two files are compared
without a keeper.`,
		Example: `  zeroctl config diff zero.yaml          # what would a push change?
  zeroctl config diff 1.0.2 1.0.3
  zeroctl config diff 1.0.2 live`,
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(args) == 1 {
				args = []string{liveName, args[0]}
			}
			return configDiff(cmd.Context(), a, f.Cluster, args[0], args[1])
		},
	}), f)
	complete.Arg(a, cmd, configVersions(f))
	cmd.ValidArgsFunction = withFiles(cmd.ValidArgsFunction)
	return cmd
}

// withFiles lets a shell complete files too.
func withFiles(inner cobra.CompletionFunc) cobra.CompletionFunc {
	return func(cmd *cobra.Command, args []string, prefix string) ([]string, cobra.ShellCompDirective) {
		out, _ := inner(cmd, nil, prefix)
		return out, cobra.ShellCompDirectiveDefault
	}
}

// configDiff compares two texts.
func configDiff(ctx context.Context, a *app.App, cluster, from, to string) error {
	if from == "-" && to == "-" {
		return exit.Usagef("only one of the two can be the standard input")
	}
	before, err := contentOf(ctx, a, cluster, from)
	if err != nil {
		return err
	}
	after, err := contentOf(ctx, a, cluster, to)
	if err != nil {
		return err
	}
	if _, err := conf.ParseVersion(to); err != nil && from == liveName {
		if kept, _, err := confedit.KeepSections(string(after), string(before)); err == nil { // an invalid text is compared as it is
			after = []byte(kept)
		}
	}
	diff := conf.Diff(before, after)
	answer := map[string]any{"from": from, "to": to, "equal": diff == "", "diff": diff}
	changes, edition := changedDefaults(before, after)
	if len(changes) > 0 {
		answer["editionChanges"] = changes
	}
	return a.Printer.Answer(printer.Output{
		JSON: answer,
		Text: func(t *text.Writer) {
			if diff == "" {
				t.Line("%s and %s are equal", from, to)
				return
			}
			diffText(t, diff, from, to)
			changesText(t, "CHANGES FROM THE DEFAULTS VERSION", changes, edition)
		},
	})
}

// changedDefaults returns what the lines of a diff do not show, and the edition of after. Invalid texts are compared
// only by their lines.
func changedDefaults(before, after []byte) (changes []conf.Effect, edition int) {
	was, errBefore := conf.Parse(before, conf.Options{Dev: true})
	next, errAfter := conf.Parse(after, conf.Options{Dev: true})
	if errBefore != nil || errAfter != nil {
		return nil, 0
	}
	changes, _ = conf.EditionEffects(was, next)
	return changes, next.Edition
}

// diffText shows a unified diff under the names that were given.
func diffText(t *text.Writer, diff, from, to string) {
	t.Marked(text.Bad, "--- %s", from)
	t.Marked(text.Good, "+++ %s", to)
	number := 0
	for line := range strings.Lines(diff) {
		line = strings.TrimSuffix(line, "\n")
		number++
		switch {
		case number <= 2: // the diff's own names
		case strings.HasPrefix(line, "+"):
			t.Marked(text.Good, "%s", line)
		case strings.HasPrefix(line, "-"):
			t.Marked(text.Bad, "%s", line)
		default:
			t.Line("%s", line)
		}
	}
}

// contentOf is a version's content or a file's.
func contentOf(ctx context.Context, a *app.App, cluster, name string) ([]byte, error) {
	request := api.ConfigShowRequest{Cluster: cluster}
	if _, err := conf.ParseVersion(name); err == nil {
		request.ConfigID = name
	} else if name != liveName {
		content, err := input.File(a, name)
		if err != nil {
			return nil, err
		}
		if stored, err := withAddresses(ctx, a, content); err == nil { // an invalid text is compared as it is
			return stored, nil
		}
		return content, nil
	}
	shown, err := Version(ctx, a, request)
	if err != nil {
		return nil, err
	}
	return []byte(shown.Content), nil
}
