package ctl

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/zerokeeper/zero/cli/daemon"
	"github.com/zerokeeper/zero/cli/daemon/settings"
	"github.com/zerokeeper/zero/cli/internal/link"
	"github.com/zerokeeper/zero/cli/internal/typos"
)

// DefaultKeeper is where a keeper of this host listens.
const DefaultKeeper = "127.0.0.1:7001"

// Dependencies are the external services of zeroctl, which tests replace.
type Dependencies struct {
	Connect  func(Connection) (Keepers, error)
	Discover Discover
	Now      func() time.Time
}

// app is one run of zeroctl.
type app struct {
	deps     Dependencies
	streams  Streams
	args     []string
	settings *settings.Set
	client   Keepers
	network  link.Network // makes every connection to keepers and proxies; connect gives it the identity
	entered  bool         // the command line was accepted
	busy     bool         // progress is shown

	plainKeepers []string // they lack the join file, so zeroctl does not present its new identity

	keepers     []string
	identity    string
	output      string
	timeout     time.Duration
	consistency string
	maxAge      time.Duration
	verbose     bool
}

func newApp(streams Streams, deps Dependencies) *app {
	return &app{deps: deps, streams: streams, keepers: []string{DefaultKeeper}, output: formatTable, timeout: 10 * time.Second}
}

// Main runs zeroctl with arguments and returns its exit code.
func Main(ctx context.Context, args []string, streams Streams, deps Dependencies) int {
	a := newApp(streams, deps)
	root, err := a.command()
	if err != nil {
		newPrinter(formatTable, &streams).Failure(err)
		return ExitFailed
	}
	a.args = args
	typos.WarnOfSpaces(func(path string) { a.warn("%s: %s", path, typos.TrailingSpace) })
	root.SetArgs(args)
	ran, err := root.ExecuteContextC(ctx)
	if a.client != nil {
		err = a.explainRedirect(ctx, err)
		// The command has its answer, so a close error changes nothing.
		_ = a.client.Close()
	}
	if err == nil {
		return ExitOK
	}
	if _, known := errors.AsType[*exitError](err); !a.entered && !known {
		err = usage("%w", err)
	}
	if _, said := errors.AsType[*saidError](err); !said {
		newPrinter(formatOf(a.output, args), &a.streams).Failure(err)
	}
	if exitOf(err) == ExitUsage {
		howTo(streams.Err, ran)
	}
	return exitOf(err)
}

// howTo prints the command's usage line.
func howTo(w io.Writer, cmd *cobra.Command) {
	if !cmd.HasParent() || !cmd.Runnable() {
		fmt.Fprintf(w, "%s --help shows the commands and flags.\n", cmd.CommandPath())
		return
	}
	fmt.Fprintf(w, "want: %s\n%s --help shows more.\n", cmd.UseLine(), cmd.CommandPath())
}

// saidError is an error that the answer has shown already.
type saidError struct{ err error }

func (e *saidError) Error() string { return e.err.Error() }
func (e *saidError) Unwrap() error { return e.err }

// answer prints an output and returns its error.
func (a *app) answer(v output) error {
	if err := newPrinter(a.output, &a.streams).Answer(v); err != nil {
		return err
	}
	if v.Err == nil {
		return nil
	}
	if a.output == formatJSON {
		return &saidError{v.Err}
	}
	return v.Err
}

// formatOf finds the output format for an error, even if parsing failed before -o.
func formatOf(output string, args []string) string {
	for i, arg := range args {
		switch {
		case arg == "--":
			return output
		case arg == "-ojson", arg == "-o=json", arg == "--output=json":
			return formatJSON
		case (arg == "-o" || arg == "--output") && i+1 < len(args) && args[i+1] == formatJSON:
			return formatJSON
		}
	}
	return output
}

// table is zeroctl's own flags.
func (a *app) table() []settings.Flag {
	return []settings.Flag{
		{Name: "keepers", Value: &a.keepers, Arg: "host:port,...", Usage: "control ports of the keepers, any or all of them"},
		{Name: "identity", Value: &a.identity, Arg: "file", Usage: "your key and certificate, or none (default ~/.config/zero/identity.pem, if it exists)"},
		{Name: "output", Short: "o", Value: &a.output, Arg: "format", Usage: "table for people or json for programs"},
		{Name: "timeout", Value: &a.timeout, Arg: "duration", Usage: "timeout of one request, including redirects and retries"},
		{Name: "verbose", Value: &a.verbose, Usage: "log on stderr how the keepers are reached"},
	}
}

// command builds the command tree.
func (a *app) command() (*cobra.Command, error) {
	root := &cobra.Command{
		Use:   "zeroctl",
		Short: "Operate high availability for MySQL and MariaDB",
		Long: `zeroctl connects to any keeper and finds the leader automatically.

It prints tables for people and, with -o json, one object for programs. Its exit
codes are stable: "zeroctl help exit-codes" lists them. Every flag below "Global
Flags" is also an environment variable (--keepers is ZERO_KEEPERS) and a key of
/etc/zero/zeroctl.yaml.`,
		Example: `  export ZERO_KEEPERS=k1:7001,k2:7001,k3:7001
  zeroctl status
  zeroctl switchover orders --to db2 --reason "kernel update"
  zeroctl config push zero.yaml --comment "more connections"`,
		Version: daemon.ThisBuild().String(), Args: cobra.NoArgs, SilenceUsage: true, SilenceErrors: true,
		PersistentPreRunE: func(cmd *cobra.Command, _ []string) error {
			if err := a.load(cmd); err != nil {
				return err
			}
			learn := recallKeepers(a)
			cmd.Root().PersistentPostRun = func(cmd *cobra.Command, _ []string) { learn(cmd.Context()) }
			return nil
		},
		RunE: func(cmd *cobra.Command, _ []string) error { return cmd.Help() },
	}
	root.SetIn(a.streams.In)
	root.SetOut(a.streams.Out)
	root.SetErr(a.streams.Err)
	root.SetVersionTemplate("{{.Name}} {{.Version}}\n")
	set, err := settings.New("zeroctl", a.table(), root.PersistentFlags())
	if err != nil {
		return nil, err
	}
	a.settings = set
	addJob(root, "Add and remove hosts", append(hostCommands(a), containersCommand(a))...)
	addJob(root, "See what happens", a.statusCommand(), a.consoleCommand(), a.eventsCommand(), a.watchCommand())
	addJob(root, "Move a primary", a.switchoverCommand(), a.failoverCommand(), a.switchCommand(), a.brakeCommand())
	addJob(root, "Run the databases", a.configCommand(), withGroupEdits(a, a.groupCommand()), serverCommand(a), userCommand(a), a.proxyCommand(), a.agentCommand())
	addJob(root, "Back up, restore and rebuild", a.backupCommand(), a.cloneCommand(), repairCommand(a))
	addJob(root, "Run the keepers", a.memberCommand(), a.leaderCommand(), a.snapshotCommand(), a.trustCommand(), secretCommand(a))
	addJob(root, "Relay other traffic", a.serviceCommand(), a.tunnelCommand(), a.nodeCommand(), a.clientCommand(), a.transferCommand())
	addJob(root, "Store other data", a.monitorCommand(), a.sectionCommand())
	addJob(root, otherJob, a.debugCommand(), a.benchCommand(), a.versionCommand())
	root.SetHelpCommandGroupID(otherJob)
	root.SetCompletionCommandGroupID(otherJob)
	root.AddCommand(
		&cobra.Command{Use: "exit-codes", Short: "Exit codes of zeroctl", Long: exitHelp()},
		&cobra.Command{Use: "servers", Short: "How to name a database server", Long: serverHelp},
	)
	a.acceptArguments(root)
	settings.ExtendCommands(root)
	if err := root.RegisterFlagCompletionFunc("output", cobra.FixedCompletions([]string{formatTable, formatJSON}, cobra.ShellCompDirectiveNoFileComp)); err != nil {
		return nil, fmt.Errorf("complete --output: %w", err)
	}
	return root, nil
}

// otherJob is the last heading of the help.
const otherJob = "Other"

// addJob adds commands, which the help lists under one heading.
func addJob(root *cobra.Command, job string, cmds ...*cobra.Command) {
	root.AddGroup(&cobra.Group{ID: job, Title: job + ":"})
	for _, cmd := range cmds {
		cmd.GroupID = job
	}
	root.AddCommand(cmds...)
}

// group makes a parent command. An unknown subcommand is an error, not a help page.
func group(use, short string, below ...*cobra.Command) *cobra.Command {
	cmd := &cobra.Command{Use: use, Short: short, Args: cobra.NoArgs, RunE: func(cmd *cobra.Command, _ []string) error {
		later := slices.DeleteFunc(names(cmd.Commands()), func(name string) bool { return slices.Contains(names(below), name) })
		return usage("%s needs a command: %s", cmd.CommandPath(), strings.Join(append(names(below), later...), ", "))
	}}
	cmd.AddCommand(below...)
	return cmd
}

func names(cmds []*cobra.Command) []string {
	out := make([]string, len(cmds))
	for i, c := range cmds {
		out[i] = c.Name()
	}
	return out
}

// cobraOwn are the commands that cobra adds. They work with bad settings too.
var cobraOwn = []string{"help", "completion"}

// load reads and validates the settings. Shell completion ignores bad settings, because it cannot show an error.
func (a *app) load(cmd *cobra.Command) error {
	for c := cmd; c != nil; c = c.Parent() {
		if slices.Contains(cobraOwn, c.Name()) {
			a.entered = true
			return nil
		}
	}
	err := a.settings.Load(a.streams.LookupEnv)
	if cmd.Name() == cobra.ShellCompRequestCmd || cmd.Name() == cobra.ShellCompNoDescRequestCmd {
		a.entered = true
		return nil
	}
	if err != nil {
		return usage("%w", err)
	}
	if a.output != formatTable && a.output != formatJSON {
		return usage("-o %q: want %s or %s", a.output, formatTable, formatJSON)
	}
	if a.timeout <= 0 {
		return usage("--timeout must be above 0")
	}
	if len(a.keepers) == 0 || len(a.keepers) > maxKeepers {
		return usage("--keepers: want 1 to %d addresses, host:port", maxKeepers)
	}
	for _, address := range a.keepers {
		if err := checkAddress(address); err != nil {
			return usage("--keepers: %w", err)
		}
	}
	for _, warning := range typos.Repeated(cmd.Flags(), a.args) {
		a.warn("%s", warning)
	}
	// Cobra checks required flags only later, and with an untyped error.
	if err := missingFlags(cmd); err != nil {
		return err
	}
	a.entered = true
	return nil
}

// consistencyFlag adds --consistency and --max-age to a command that reads.
func (a *app) consistencyFlag(cmd *cobra.Command) *cobra.Command {
	cmd.Flags().StringVar(&a.consistency, "consistency", "linearizable", "linearizable, leader or stale; any keeper answers a stale read, even without a leader")
	cmd.Flags().DurationVar(&a.maxAge, "max-age", 0, "with --consistency stale: the keeper must have heard from a leader within this time; 0: no limit")
	inner := cmd.RunE
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if a.maxAge != 0 && (a.consistency != "stale" || a.maxAge < time.Millisecond) {
			return usage("--max-age %s: want a millisecond or more, and --consistency stale", a.maxAge)
		}
		switch a.consistency {
		case "linearizable", "leader", "stale":
			return inner(cmd, args)
		}
		return usage("--consistency %q: want linearizable, leader or stale", a.consistency)
	}
	// A fixed list cannot fail to register: the flag was added above.
	_ = cmd.RegisterFlagCompletionFunc("consistency", cobra.FixedCompletions([]string{"linearizable", "leader", "stale"}, cobra.ShellCompDirectiveNoFileComp))
	return cmd
}
