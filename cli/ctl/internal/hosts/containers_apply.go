package hosts

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/zerokeeper/zero/cli/ctl/internal/app"
	"github.com/zerokeeper/zero/cli/ctl/internal/backups"
	"github.com/zerokeeper/zero/cli/ctl/internal/command"
	"github.com/zerokeeper/zero/cli/ctl/internal/configs"
	"github.com/zerokeeper/zero/cli/ctl/internal/exit"
	"github.com/zerokeeper/zero/cli/ctl/internal/lists"
	"github.com/zerokeeper/zero/cli/ctl/internal/lookup"
	"github.com/zerokeeper/zero/cli/ctl/internal/printer"
	"github.com/zerokeeper/zero/cli/ctl/internal/switches"
	"github.com/zerokeeper/zero/cli/ctl/internal/text"
	"github.com/zerokeeper/zero/cli/ctl/internal/users"
	"github.com/zerokeeper/zero/cli/internal/confedit"
	"github.com/zerokeeper/zero/cli/internal/containers"
	"github.com/zerokeeper/zero/cli/internal/dbserver"
	"github.com/zerokeeper/zero/cli/internal/setup"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/conf"
	"github.com/zerokeeper/zero/transport/trust"
	"github.com/zerokeeper/zero/transport/wait"
)

// applyPause is the time between two looks at a starting fleet.
const applyPause = 250 * time.Millisecond

// applier is one run of "zeroctl containers apply".
type applier struct {
	a                  *app.App
	dir                string
	backup, settings   []string
	limit              time.Duration
	replay, onlyShrink bool

	group   setup.Declared
	account containers.Files
}

// applyStage is repeated until it succeeds, because containers start and restart in any order.
type applyStage struct {
	try      func(context.Context) error
	maxPause time.Duration
}

// lastingError ends the repetition of a stage.
type lastingError struct{ error }

func containerApplyCommand(a *app.App) *cobra.Command {
	p := &applier{a: a}
	cmd := &cobra.Command{
		Use: "apply", Short: "Configure the servers, the application's user and the backups", Args: cobra.NoArgs,
		Long: `Waits for the daemons, and creates host group db of cluster main as "zeroctl setup" would.
Once a replica acknowledges, it adds the application's user and database.

A later run adds and removes servers, and keeps your other changes of the configuration. Run
it before you stop a server for good: a primary first hands over. It acts as the operator
in --dir, unless you give --identity.`,
		Example: "  zeroctl containers apply --dir secrets --servers db1:3306,db2:3306,db3:3306 --backup storage=/backups",
		RunE:    func(cmd *cobra.Command, _ []string) error { return p.run(cmd.Context()) },
	}
	f := cmd.Flags()
	f.StringVar(&p.dir, "dir", "", "the `directory` of containers secrets")
	f.StringSliceVar(&p.group.Servers, "servers", nil, "all servers of the group, as host:port; others are removed")
	f.StringArrayVar(&p.backup, "backup", nil, "run backup enable with this `flag=value`; repeatable")
	f.StringArrayVar(&p.settings, "set", nil, "run group set with this `name=value`, if it differs from the last run's; repeatable")
	f.BoolVar(&p.replay, "replay", true, "turn replay on for the user; false leaves it as it is")
	writeAloneFlag(cmd, &p.group.WriteAlone)
	choiceFlag(cmd, &p.group.Encrypt, "encrypt", "use TLS between the proxies and the servers, as a new group does; =false turns that off")
	f.BoolVar(&p.group.Restored, "restored", false, "the first server starts from a backup, so a new group gets its settings and the newest defaults version")
	f.BoolVar(&p.onlyShrink, "only-shrink", false, "only remove servers")
	f.DurationVar(&p.limit, "wait", 10*time.Minute, "how long to wait for the fleet")
	return cmd
}

func (p *applier) run(ctx context.Context) (err error) {
	if err := cmp.Or(p.check(), p.read(ctx)); err != nil {
		return err
	}
	p.a.Conn.Identity = cmp.Or(p.a.Conn.Identity, filepath.Join(p.dir, containers.FleetSet, containers.OperatorIdentity))
	if p.group.Keepers, err = p.a.Conn.Connect(); err != nil {
		return err
	}
	stages := []applyStage{{func(ctx context.Context) error { return p.group.Shrink(ctx, p.switchover) }, time.Second}}
	if !p.onlyShrink {
		stages = []applyStage{
			{p.group.Grow, applyPause}, {p.group.SetAlone, applyPause}, {p.group.SetEncryption, applyPause}, {p.shareSettings, time.Second},
			{p.group.Open, applyPause}, stages[0],
			{p.setSettings, 2 * time.Second}, {p.addUser, 2 * time.Second}, {p.enableBackups, 10 * time.Second},
		}
	}
	ctx, cancel := context.WithTimeout(ctx, p.limit)
	defer cancel()
	for _, stage := range stages {
		if err := p.repeat(ctx, stage); err != nil {
			return err
		}
	}
	return p.a.Printer.Answer(printer.Output{JSON: map[string]any{"hostGroup": p.group.Name, "servers": p.group.Servers}, Text: func(t *text.Writer) {
		t.Line("Host group %s is configured. `zeroctl status` shows clones and backups that still run.", p.group.Name)
	}})
}

func (p *applier) check() error {
	servers := p.group.Servers
	for i, address := range servers {
		server, err := conf.ParseDatasource(address)
		if err != nil {
			return exit.Usagef("--servers: %q: %w", address, err)
		}
		servers[i] = server.Address
		if slices.Contains(servers[:i], server.Address) {
			return exit.Usagef("--servers names %s twice", address)
		}
	}
	switch {
	case p.dir == "":
		return exit.Usagef("--dir is missing: `zeroctl containers secrets` makes that directory")
	case len(servers) == 0:
		return exit.Usagef("--servers is missing: name all servers of the group")
	case p.limit <= 0:
		return exit.Usagef("--wait must be above 0")
	}
	_, err := p.backupCommand()
	return err
}

func (p *applier) read(ctx context.Context) error {
	dir := containers.Directory(p.dir)
	fleet, err := dir.Need(ctx, containers.FleetSet, containers.Flavor, containers.ProbePassword)
	if err == nil {
		p.account, err = dir.Need(ctx, containers.AppSet, containers.Username, containers.Password, containers.Database)
	}
	if err != nil {
		return exit.BadInputf("--dir: %w: give the directory of `zeroctl containers secrets`", err)
	}
	g := &p.group
	g.Cluster, g.Name, g.Say = containers.Cluster, containers.HostGroup, p.a.Printer.Note
	g.Flavor, g.ProbePassword = fleet.Text(containers.Flavor), fleet.Text(containers.ProbePassword)
	if authority := fleet.Text(containers.ServersCA); authority != "" || g.Encrypt != nil && *g.Encrypt {
		ca, err := dbserver.ParseAuthority(authority)
		if err != nil {
			return exit.BadInputf("--dir: %s: %w", containers.ServersCA, err)
		}
		g.Authority = ca.Certificate()
	}
	for role, cluster := range map[string]string{api.RoleAgent: "", api.RoleProxy: g.Cluster} {
		join, err := trust.ParseJoin(fleet["zero"+role+".join"])
		if err != nil {
			return exit.BadInputf("--dir: zero%s.join: %w", role, err)
		}
		if _, standing := join.Standing(); standing && join.Role() == role {
			g.Standing = append(g.Standing, api.TokenRequest{Role: role, Cluster: cluster, Standing: true, Digest: join.Digest()})
		}
	}
	return nil
}

// repeat says each new reason for waiting.
func (p *applier) repeat(ctx context.Context, stage applyStage) error {
	reason := ""
	for pauses := (wait.Backoff{Min: applyPause, Max: stage.maxPause}); ; {
		err := stage.try(ctx)
		lasting, lasts := errors.AsType[lastingError](err)
		_, refused := errors.AsType[*setup.Refusal](err)
		switch code := exit.Of(err); {
		case lasts:
			return lasting.error
		case refused:
			return exit.BadInputf("%w", err)
		case code == exit.OK, code == exit.Usage, code == exit.BadInput:
			return err
		case reason == "" || ctx.Err() == nil && reason != err.Error():
			reason = err.Error()
			p.a.Printer.Note("waiting: %s", strings.Join(strings.Fields(reason), " "))
		}
		if !wait.Sleep(ctx, pauses.Next()) {
			return exit.Failedf(api.Common, "stopped waiting, and the same command resumes here: %s", reason)
		}
	}
}

// quiet returns the App for the commands that apply runs. It drops their answers, so that no password reaches a container's log.
func (p *applier) quiet() *app.App {
	streams := p.a.Streams
	streams.Out, streams.InTTY = io.Discard, false
	return p.a.Redirected(streams, printer.Table)
}

// switchover moves the primary to the best server that stays. One that has held writes and failed is not repeated.
func (p *applier) switchover(ctx context.Context) error {
	groups, err := lookup.Groups(ctx, p.a, p.group.Name)
	if err != nil || len(groups) == 0 || groups[0].Detail == nil {
		return cmp.Or(err, lookup.NoSuchGroup(p.group.Name))
	}
	g := groups[0]
	if slices.Contains(p.group.Servers, g.Primary) {
		return nil
	}
	request := api.SwitchStartRequest{HostGroup: g.Name, FromIndex: &g.Writable, Reason: setup.DeclaredReason}
	choice, err := switches.Choose(ctx, p.a, g, request, p.group.Servers)
	if err != nil {
		return err
	}
	if !choice.DryRun.Would {
		return fmt.Errorf("no server that stays can take over: %s", choice.Refusal())
	}
	f := switches.StartFlags{Group: g.Name, From: g.Primary, To: choice.DryRun.To, Reason: request.Reason, Wait: p.limit}
	p.a.Printer.Note("Switching from %s to %s.", f.From, f.To)
	if err = switches.Start(ctx, p.quiet(), f, true, true); exit.Of(err) == exit.Failed {
		return lastingError{err}
	}
	return err
}

// setSettings comes before the user, whose database takes the server's character set.
func (p *applier) setSettings(ctx context.Context) error {
	declared, err := configs.ParseSettings(p.settings)
	if err != nil {
		return err
	}
	e := &configs.Editor{App: p.quiet()}
	e.Cluster = p.group.Cluster
	err = e.ApplySettings(ctx, p.group.Name, setup.DeclaredReason, confedit.DeclareSettings(p.group.Name, declared), nil)
	if err != nil || len(declared) == 0 {
		return err
	}
	_, err = e.AwaitSettings(ctx, p.group.Name, nil, p.limit)
	return err
}

func (p *applier) addUser(ctx context.Context) error {
	user := users.Declared{
		Cluster: p.group.Cluster, Group: p.group.Name, Replay: p.replay,
		Name: p.account.Text(containers.Username), Password: p.account.Text(containers.Password), Database: p.account.Text(containers.Database),
	}
	applied, err := user.Apply(ctx, p.quiet())
	if applied {
		p.a.Printer.Note("User %s logs in through the proxies.", user.Name)
	}
	return err
}

// storageCommand returns a command of "zeroctl backup", with flags that lack their dashes.
func storageCommand(a *app.App, name string, flags []string) (*cobra.Command, error) {
	commands := backups.StorageCommands(a)
	cmd := commands[slices.Index(command.Names(commands), name)]
	return cmd, cmd.ParseFlags(lists.Map(flags, func(flag string) string { return "--" + flag }))
}

// backupCommand returns "backup enable" with the flags of --backup.
func (p *applier) backupCommand() (*cobra.Command, error) {
	enable, err := storageCommand(p.quiet(), "enable", append([]string{"no-wait"}, p.backup...))
	if err != nil {
		return nil, exit.Usagef("--backup takes the flags of `zeroctl backup enable`, as in storage=/backups: %w", err)
	}
	return enable, nil
}

func (p *applier) enableBackups(ctx context.Context) error {
	enable, err := p.backupCommand()
	if err != nil || len(p.backup) == 0 {
		return err
	}
	enable.SetContext(ctx)
	if err = enable.RunE(enable, []string{p.group.Name}); err == nil {
		p.a.Printer.Note("Backups are on.")
	}
	return err
}
