package ctl

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/zerokeeper/zero/cli/ctl/internal/agents"
	"github.com/zerokeeper/zero/cli/ctl/internal/app"
	"github.com/zerokeeper/zero/cli/ctl/internal/backups"
	"github.com/zerokeeper/zero/cli/ctl/internal/benchmark"
	"github.com/zerokeeper/zero/cli/ctl/internal/clones"
	"github.com/zerokeeper/zero/cli/ctl/internal/command"
	"github.com/zerokeeper/zero/cli/ctl/internal/configs"
	"github.com/zerokeeper/zero/cli/ctl/internal/connection"
	"github.com/zerokeeper/zero/cli/ctl/internal/debug"
	"github.com/zerokeeper/zero/cli/ctl/internal/events"
	"github.com/zerokeeper/zero/cli/ctl/internal/exit"
	"github.com/zerokeeper/zero/cli/ctl/internal/groups"
	"github.com/zerokeeper/zero/cli/ctl/internal/hosts"
	"github.com/zerokeeper/zero/cli/ctl/internal/identities"
	"github.com/zerokeeper/zero/cli/ctl/internal/keepers"
	"github.com/zerokeeper/zero/cli/ctl/internal/lookup"
	"github.com/zerokeeper/zero/cli/ctl/internal/monitor"
	"github.com/zerokeeper/zero/cli/ctl/internal/printer"
	"github.com/zerokeeper/zero/cli/ctl/internal/proxies"
	"github.com/zerokeeper/zero/cli/ctl/internal/receivers"
	"github.com/zerokeeper/zero/cli/ctl/internal/repairs"
	"github.com/zerokeeper/zero/cli/ctl/internal/secrets"
	"github.com/zerokeeper/zero/cli/ctl/internal/sections"
	"github.com/zerokeeper/zero/cli/ctl/internal/sites"
	"github.com/zerokeeper/zero/cli/ctl/internal/status"
	"github.com/zerokeeper/zero/cli/ctl/internal/switches"
	"github.com/zerokeeper/zero/cli/ctl/internal/terminal"
	"github.com/zerokeeper/zero/cli/ctl/internal/tunnels"
	"github.com/zerokeeper/zero/cli/ctl/internal/users"
	"github.com/zerokeeper/zero/cli/ctl/internal/web"
	"github.com/zerokeeper/zero/cli/ctl/internal/works"
	"github.com/zerokeeper/zero/cli/daemon"
	"github.com/zerokeeper/zero/cli/daemon/settings"
	"github.com/zerokeeper/zero/cli/internal/typos"
)

// Dependencies are the external services of zeroctl, which tests replace.
type Dependencies struct {
	Connect  func(Connection) (Keepers, error)
	Discover Discover
	Now      func() time.Time
}

// program is one run of zeroctl: the command line, and the App that its flags configure.
type program struct {
	app      *app.App
	discover Discover
	args     []string
	settings *settings.Set
	entered  bool // the command line was accepted
}

func newProgram(streams Streams, deps Dependencies) *program {
	dial := func(o connection.Options) (connection.Keepers, error) { return deps.Connect(Connection(o)) }
	return &program{app: app.New(terminal.Streams(streams), dial, deps.Now), discover: deps.Discover}
}

// Main runs zeroctl with arguments and returns its exit code.
func Main(ctx context.Context, args []string, streams Streams, deps Dependencies) int {
	p := newProgram(streams, deps)
	root, err := p.command()
	if err != nil {
		p.app.Printer.Failure(err)
		return ExitFailed
	}
	p.args = args
	typos.WarnOfSpaces(func(path string) { p.app.Printer.Warn("%s: %s", path, typos.TrailingSpace) })
	root.SetArgs(args)
	ran, err := root.ExecuteContextC(ctx)
	p.endNames(err)
	err = p.app.Conn.Finish(ctx, err)
	if err == nil {
		return ExitOK
	}
	if _, known := errors.AsType[*exit.Error](err); !p.entered && !known {
		err = exit.Usagef("%w", err)
	}
	p.app.Printer.Format = formatOf(p.app.Printer.Format, args)
	p.app.Printer.Failure(err)
	if exit.Of(err) == ExitUsage {
		howTo(streams.Err, ran)
	}
	return exit.Of(err)
}

// howTo prints the command's usage line.
func howTo(w io.Writer, cmd *cobra.Command) {
	if !cmd.HasParent() || !cmd.Runnable() {
		fmt.Fprintf(w, "%s --help shows the commands and flags.\n", cmd.CommandPath())
		return
	}
	fmt.Fprintf(w, "want: %s\n%s --help shows more.\n", cmd.UseLine(), cmd.CommandPath())
}

// formatOf finds the output format for an error, even if parsing failed before -o.
func formatOf(output string, args []string) string {
	for i, arg := range args {
		switch {
		case arg == "--":
			return output
		case arg == "-ojson", arg == "-o=json", arg == "--output=json":
			return printer.JSON
		case (arg == "-o" || arg == "--output") && i+1 < len(args) && args[i+1] == printer.JSON:
			return printer.JSON
		}
	}
	return output
}

// table is zeroctl's own flags.
func (p *program) table() []settings.Flag {
	return []settings.Flag{
		{Name: "keepers", Value: &p.app.Conn.Endpoints, Arg: "host:port,...", Usage: "control ports of the keepers, any or all of them"},
		{Name: "identity", Value: &p.app.Conn.Identity, Arg: "file", Usage: "your key and certificate, or none (default ~/.config/zero/identity.pem, if it exists)"},
		{Name: "output", Short: "o", Value: &p.app.Printer.Format, Arg: "format", Usage: "table for people or json for programs"},
		{Name: "timeout", Value: &p.app.Conn.Timeout, Arg: "duration", Usage: "timeout of one request, including redirects and retries"},
		{Name: "verbose", Value: &p.app.Conn.Verbose, Usage: "log on stderr how the keepers are reached"},
	}
}

// command builds the command tree.
func (p *program) command() (*cobra.Command, error) {
	root := &cobra.Command{
		Use:   "zeroctl",
		Short: "Operate high availability for MySQL and MariaDB",
		Long: `zeroctl connects to any keeper and finds the leader automatically.

It prints tables for people and, with -o json, one object for programs. Its exit
codes are stable: "zeroctl help exit-codes" lists them. Each flag below works with
every command, and is also an environment variable (--keepers is ZERO_KEEPERS)
and a key of /etc/zero/zeroctl.yaml.`,
		Example: `  zeroctl status
  zeroctl switchover orders --to db2 --reason "kernel update"
  zeroctl group set orders max_connections=500`,
		Version: daemon.ThisBuild().String(), Args: cobra.NoArgs, SilenceUsage: true, SilenceErrors: true,
		PersistentPreRunE: func(cmd *cobra.Command, _ []string) error {
			if err := p.load(cmd); err != nil {
				return err
			}
			p.showNames(cmd)
			if p.settings.Source("keepers") != settings.FromFile {
				return nil // a flag or a variable names exactly the keepers to ask
			}
			learn := p.app.Conn.RecallKeepers()
			cmd.Root().PersistentPostRun = func(cmd *cobra.Command, _ []string) { learn(cmd.Context()) }
			return nil
		},
		RunE: func(cmd *cobra.Command, _ []string) error { return cmd.Help() },
	}
	root.SetIn(p.app.Streams.In)
	root.SetOut(p.app.Streams.Out)
	root.SetErr(p.app.Streams.Err)
	root.SetVersionTemplate("{{.Name}} {{.Version}}\n")
	set, err := settings.New("zeroctl", p.table(), root.PersistentFlags())
	if err != nil {
		return nil, err
	}
	p.settings = set
	a := p.app
	addJob(root, "Add and remove hosts", append(hosts.Commands(a), hosts.ContainersCommand(a))...)
	addJob(root, "See what happens", status.Command(a), works.Command(a), receivers.Command(a), web.Command(a), events.Command(a), events.WatchCommand(a))
	addJob(root, "Move a primary", switches.SwitchoverCommand(a), switches.FailoverCommand(a), switches.Command(a), groups.BrakeCommand(a), sites.Command(a))
	addJob(root, "Run the databases", configs.Command(a), configs.WithGroupEdits(a, hosts.WithEncrypt(a, groups.Command(a, p.discover.forImport))), configs.ServerCommand(a), users.Command(a), proxies.Command(a), agents.Command(a))
	addJob(root, "Back up, restore and rebuild", backups.Command(a), hosts.LoadCommand(a), clones.Command(a), repairs.Command(a))
	addJob(root, "Run the keepers", keepers.MemberCommand(a), keepers.LeaderCommand(a), keepers.SnapshotCommand(a), identities.Command(a), secrets.Command(a))
	addJob(root, "Relay other traffic", tunnels.ServiceCommand(a), tunnels.TunnelCommand(a), tunnels.NodeCommand(a), tunnels.ClientCommand(a), tunnels.TransferCommand(a))
	addJob(root, "Store other data", monitor.Command(a), sections.Command(a))
	addJob(root, otherJob, debug.Command(a), benchmark.Command(a), p.versionCommand())
	root.SetHelpCommandGroupID(otherJob)
	root.SetCompletionCommandGroupID(otherJob)
	root.AddCommand(
		&cobra.Command{Use: "exit-codes", Short: "Exit codes of zeroctl", Long: exit.Help()},
		&cobra.Command{Use: "servers", Short: "How to name a database server", Long: lookup.ServerHelp},
	)
	shortenHelp(root)
	command.AcceptArguments(a, root)
	settings.ExtendCommands(root)
	if err := root.RegisterFlagCompletionFunc("output", cobra.FixedCompletions([]string{printer.Table, printer.JSON}, cobra.ShellCompDirectiveNoFileComp)); err != nil {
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

// cobraOwn are the commands that cobra adds. They work with bad settings too.
var cobraOwn = []string{"help", "completion"}

// load reads and validates the settings. Shell completion ignores bad settings, because it cannot show an error.
func (p *program) load(cmd *cobra.Command) error {
	for c := cmd; c != nil; c = c.Parent() {
		if slices.Contains(cobraOwn, c.Name()) {
			p.entered = true
			return nil
		}
	}
	err := p.settings.Load(p.app.Streams.LookupEnv)
	if cmd.Name() == cobra.ShellCompRequestCmd || cmd.Name() == cobra.ShellCompNoDescRequestCmd {
		p.entered = true
		return nil
	}
	if err != nil {
		return exit.Usagef("%w", err)
	}
	if p.app.Printer.Format != printer.Table && p.app.Printer.Format != printer.JSON {
		return exit.Usagef("-o %q: want %s or %s", p.app.Printer.Format, printer.Table, printer.JSON)
	}
	if p.app.Conn.Timeout <= 0 {
		return exit.Usagef("--timeout must be above 0")
	}
	if len(p.app.Conn.Endpoints) == 0 || len(p.app.Conn.Endpoints) > connection.MaxKeepers {
		return exit.Usagef("--keepers: want 1 to %d addresses, host:port", connection.MaxKeepers)
	}
	for _, address := range p.app.Conn.Endpoints {
		if err := connection.CheckAddress(address); err != nil {
			return exit.Usagef("--keepers: %w", err)
		}
	}
	for _, warning := range typos.Repeated(cmd.Flags(), p.args) {
		p.app.Printer.Warn("%s", warning)
	}
	// Cobra checks required flags only later, and with an untyped error.
	if err := command.MissingFlags(cmd); err != nil {
		return err
	}
	p.entered = true
	return nil
}
