package configs

import (
	"context"
	"errors"

	"github.com/spf13/cobra"

	"github.com/zerokeeper/zero/cli/ctl/internal/app"
	"github.com/zerokeeper/zero/cli/ctl/internal/exit"
	"github.com/zerokeeper/zero/cli/ctl/internal/input"
	"github.com/zerokeeper/zero/cli/ctl/internal/printer"
	"github.com/zerokeeper/zero/cli/ctl/internal/text"
	"github.com/zerokeeper/zero/cli/internal/view"
	"github.com/zerokeeper/zero/transport/conf"
)

// validation is the JSON of "config validate".
type validation struct {
	File     string        `json:"file"`
	Valid    bool          `json:"valid"`
	Cluster  string        `json:"cluster,omitempty"`
	Digest   string        `json:"digest,omitempty"`
	Groups   []groupBrief  `json:"groups,omitempty"`
	Users    int           `json:"users"`
	Errors   []configIssue `json:"errors"`
	Warnings []configIssue `json:"warnings"`
}

// groupBrief is a host group of a file.
type groupBrief struct {
	Name      string   `json:"name"`
	Write     []string `json:"write"`
	Reads     int      `json:"reads"`
	CanSwitch bool     `json:"enableSwitch"`
}

// configIssue is an error or warning with its position in the file.
type configIssue struct {
	Line    int    `json:"line"`
	Column  int    `json:"column"`
	Path    string `json:"path,omitempty"`
	Message string `json:"message"`
}

func issuesOf(issues []conf.Issue) []configIssue {
	out := make([]configIssue, len(issues))
	for i, s := range issues {
		out[i] = configIssue{Line: s.Line, Column: s.Column, Path: s.Path, Message: s.Msg}
	}
	return out
}

// devFlag adds --dev.
func devFlag(cmd *cobra.Command, dev *bool) *cobra.Command {
	cmd.Flags().BoolVar(dev, "dev", false, "accept literal passwords, as keepers that run with --dev do")
	return cmd
}

func validateCommand(a *app.App) *cobra.Command {
	var dev bool
	return devFlag(&cobra.Command{
		Use: "validate FILE", Short: "Check a configuration file, without a keeper", Args: cobra.ExactArgs(1),
		Long: `Checks the whole file and lists every error with its line. The command needs the
keepers only for a server that the file gives by name, and for a time without its unit,
which passes if it is stored already. Only a push checks the file against the current
primaries. FILE may be - for the standard input.`,
		Example: "  zeroctl config validate zero.yaml",
		RunE: func(cmd *cobra.Command, args []string) error {
			content, err := input.File(a, args[0])
			if err != nil {
				return err
			}
			return validate(cmd.Context(), a, args[0], content, dev)
		},
	}, &dev)
}

// validate checks a file and shows the result.
func validate(ctx context.Context, a *app.App, name string, content []byte, dev bool) error {
	v := validation{File: name, Errors: []configIssue{}, Warnings: []configIssue{}}
	_, parsed, err := parseFile(ctx, a, content, dev)
	if err != nil {
		wrong, ok := errors.AsType[*conf.Errors](err)
		if !ok {
			return exit.BadInputf("%s: %w", name, err)
		}
		v.Errors = issuesOf(wrong.Issues)
		return a.Printer.Answer(printer.Output{JSON: v, Err: input.InvalidFile(name, wrong), Text: func(*text.Writer) {}})
	}
	v.Valid, v.Cluster, v.Digest, v.Users = true, parsed.Name, parsed.Digest(), len(parsed.Users)
	v.Warnings = issuesOf(parsed.Warnings)
	for i := range parsed.HostGroups {
		g := &parsed.HostGroups[i]
		v.Groups = append(v.Groups, groupBrief{Name: g.Name, Write: g.Addresses(), Reads: len(g.Read), CanSwitch: g.EnableSwitch})
	}
	return a.Printer.Answer(printer.Output{JSON: v, Text: func(t *text.Writer) {
		for _, w := range parsed.Warnings {
			t.Line("%s: warning: %s", name, w)
		}
		t.Marked(text.Good, "%s is valid: cluster %s, %s, %s", name, v.Cluster,
			view.Count(len(v.Groups), "host group", "host groups"), view.Count(v.Users, "user", "users"))
	}})
}
