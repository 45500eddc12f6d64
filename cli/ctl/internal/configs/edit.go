package configs

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"github.com/zerokeeper/zero/cli/ctl/internal/app"
	"github.com/zerokeeper/zero/cli/ctl/internal/command"
	"github.com/zerokeeper/zero/cli/ctl/internal/complete"
	"github.com/zerokeeper/zero/cli/ctl/internal/exit"
	"github.com/zerokeeper/zero/cli/ctl/internal/lookup"
	"github.com/zerokeeper/zero/cli/ctl/internal/printer"
	"github.com/zerokeeper/zero/cli/ctl/internal/text"
	"github.com/zerokeeper/zero/cli/internal/confedit"
	"github.com/zerokeeper/zero/cli/internal/phrase"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/conf"
)

// maxEditTries bounds how often an edit starts again because another version was pushed meanwhile.
const maxEditTries = 20

// Editor changes one part of a cluster's live configuration.
type Editor struct {
	App *app.App
	Flags
	Yes bool

	confirmed confirmation // by ReviewPolicy
}

func (e *Editor) asks() bool { return e.App.Streams.InTTY && !e.Yes }

// Live reads and parses the live configuration, and sets Cluster to its cluster.
func (e *Editor) Live(ctx context.Context) (*api.ConfigShowAnswer, *conf.Config, error) {
	version, err := Version(ctx, e.App, api.ConfigShowRequest{Cluster: e.Cluster})
	if err != nil {
		return nil, nil, err
	}
	parsed, err := conf.Parse([]byte(version.Content), conf.Options{Dev: true})
	if err != nil {
		return nil, nil, fmt.Errorf("this zeroctl cannot read version %s, and may need an upgrade: %w", version.ConfigID, err)
	}
	e.Cluster = version.Cluster
	return version, parsed, nil
}

// Apply publishes an edit, and reports whether there was anything to do. Each push names the version that it has edited, so
// that nobody else's change is lost.
func (e *Editor) Apply(ctx context.Context, comment string, edit confedit.Edit) (changed bool, failure error) {
	edited := ""
	for range maxEditTries {
		live, _, err := e.Live(ctx)
		if err != nil || live.ConfigID == edited {
			return false, cmp.Or(failure, err)
		}
		text, err := edit(live.Content)
		if err != nil {
			return false, exit.BadInputf("%w", err)
		}
		request := api.ConfigPushRequest{Content: text, Comment: comment, Edit: true, Expect: live.ConfigID, ConfirmRetention: e.confirmed.of(text)}
		if text == live.Content && !slices.Contains(live.UnconfirmedRetention, request.ConfirmRetention) {
			return false, nil
		}
		if err := e.confirm(ctx, comment, live, text); err != nil {
			return false, err
		}
		var pushed api.ConfigPushAnswer
		edited = live.ConfigID
		if failure = e.App.Conn.Write(ctx, PushWait, api.ConfigPush, request, &pushed); failure == nil {
			return true, e.judge(pushed)
		}
	}
	return false, failure
}

func (e *Editor) confirm(ctx context.Context, comment string, live *api.ConfigShowAnswer, text string) error {
	if !e.asks() {
		return nil
	}
	next, err := conf.Parse([]byte(text), conf.Options{Dev: true})
	if err != nil {
		return err
	}
	_, err = confirmChange(ctx, e.App, "`zeroctl "+comment+"`", live, next)
	return err
}

func (e *Editor) judge(pushed api.ConfigPushAnswer) error {
	missing := refusers(pushed.Proxies)
	if pushed.RolledBack != "" {
		return &exit.Error{Code: exit.Refused, API: api.ConfigCheck, Err: fmt.Errorf("the change was rolled back, because %s refused it", cmp.Or(missing, "a proxy"))}
	}
	for _, warning := range pushed.Warnings {
		if !phrase.IsRemoval(warning, pushed.ConfigID) { // the command was for those removals
			e.App.Printer.Warn("%s", warning)
		}
	}
	if missing != "" {
		e.App.Printer.Warn("version %s is live, but %s has not applied it; a proxy that is away fetches it when it is back", pushed.ConfigID, missing)
	}
	return nil
}

// Run applies an edit, and prints the result and the operator's next step.
func (e *Editor) Run(ctx context.Context, comment string, edit confedit.Edit, result string) error {
	changed, err := e.Apply(ctx, comment, edit)
	if err != nil {
		return err
	}
	return e.Report(changed, result)
}

// Report prints the result of an edit.
func (e *Editor) Report(changed bool, result string) error {
	return e.App.Printer.Answer(printer.Output{JSON: map[string]any{"cluster": e.Cluster, "changed": changed}, Text: func(t *text.Writer) {
		if !changed {
			t.Line("Nothing had to change.")
		}
		t.Line("%s", result)
	}})
}

// ChosenGroup returns the named host group, or the only one.
func ChosenGroup(c *conf.Config, name string) (string, error) {
	if name == "" && len(c.HostGroups) > 1 {
		return "", exit.Usagef("--group is missing: cluster %s has %d host groups", c.Name, len(c.HostGroups))
	}
	name = cmp.Or(name, c.HostGroups[0].Name)
	if _, ok := c.HostGroup(name); !ok {
		return "", lookup.NoSuchGroup(name)
	}
	return name, nil
}

// GroupFlag adds --group.
func (e *Editor) GroupFlag(cmd *cobra.Command, group *string) {
	cmd.Flags().StringVar(group, "group", "", "host group (default: the only one)")
	complete.Flag(e.App, cmd, "group", lookup.GroupNames)
}

// ServerCommand is "zeroctl server".
func ServerCommand(a *app.App) *cobra.Command {
	e := &Editor{App: a}
	var hostGroup string
	var observer bool
	add := ClusterFlag(&cobra.Command{
		Use: "add ADDRESS", Short: "Add a server to a host group", Args: command.OneName,
		Long: `Adds host:port to the group's configuration. The server's agent then makes it a replica.
"zeroctl join" does this too, and also sets the host up.`,
		Example: "  zeroctl server add 10.0.0.24:3306 --group orders",
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := lookup.AddressOrName(cmd.Context(), a, &args[0]); err != nil {
				return err
			}
			_, c, err := e.Live(cmd.Context())
			if err == nil {
				hostGroup, err = ChosenGroup(c, hostGroup)
			}
			if err != nil {
				return err
			}
			return e.Run(cmd.Context(), "server add "+args[0], confedit.AddServer(hostGroup, args[0], observer),
				fmt.Sprintf("%s is in host group %s. `zeroctl status` shows whether it needs an agent or a clone.", args[0], hostGroup))
		},
	}, &e.Flags)
	e.GroupFlag(add, &hostGroup)
	add.Flags().BoolVar(&observer, "observer", false, "add it as a read replica, which never acknowledges and which no automatic failover promotes")
	remove := ClusterFlag(&cobra.Command{
		Use: "remove SERVER", Short: "Remove a replica from its host group", Args: command.OneName,
		Long: `Removes the server from every list of the configuration, and leaves its data alone. Switch
away from a primary first. "zeroctl leave" on the host does this too, and also stops the daemons.`,
		Example: "  zeroctl server remove db3",
		RunE:    func(cmd *cobra.Command, args []string) error { return e.removeServer(cmd.Context(), args[0]) },
	}, &e.Flags)
	YesFlag(remove, &e.Yes)
	complete.Arg(a, remove, lookup.AgentAddresses)
	return command.Parent("server", "Add and remove database servers", add, remove)
}

func (e *Editor) removeServer(ctx context.Context, address string) error {
	if err := lookup.ServerAddress(ctx, e.App, "", &address); err != nil {
		return err
	}
	groups, err := lookup.Groups(ctx, e.App, "")
	if err != nil {
		return err
	}
	for _, g := range groups {
		if g.Primary == address && len(g.Datasources) > 1 {
			return &exit.Error{Code: exit.Refused, API: api.Conflict, Err: fmt.Errorf("%s is the primary of host group %s: run `zeroctl switchover %[2]s` first", address, g.Name)}
		}
	}
	return e.Run(ctx, "server remove "+address, confedit.RemoveServer(address), address+" is in no host group. Stop its agent and its replication, or run `zeroctl leave` there.")
}

// WithGroupEdits adds the commands that add and remove host groups.
func WithGroupEdits(a *app.App, parent *cobra.Command) *cobra.Command {
	e := &Editor{App: a}
	var g confedit.Group
	add := ClusterFlag(&cobra.Command{
		Use: "add GROUP", Short: "Add a host group", Args: command.OneName,
		Long: `Adds a host group with the cluster's probe account and switch rules. The first of --servers
is the primary. The servers need zero's accounts and agents.`,
		Example: "  zeroctl group add billing --servers 10.0.0.25:3306,10.0.0.26:3306,10.0.0.27:3306",
		RunE: func(cmd *cobra.Command, args []string) error {
			g.Name = args[0]
			if len(g.Servers) == 0 {
				return exit.Usagef("--servers is missing")
			}
			for i := range g.Servers {
				if err := lookup.AddressOrName(cmd.Context(), a, &g.Servers[i]); err != nil {
					return err
				}
			}
			return e.Run(cmd.Context(), "group add "+g.Name, confedit.AddGroup(g),
				fmt.Sprintf("Host group %s is configured. Start its agents, and then run `zeroctl user add NAME --group %[1]s`.", g.Name))
		},
	}, &e.Flags)
	add.Flags().StringSliceVar(&g.Servers, "servers", nil, "the servers as host:port, the primary first")
	add.Flags().StringVar(&g.Flavor, "flavor", "mariadb", "mariadb or mysql")
	remove := ClusterFlag(&cobra.Command{
		Use: "remove GROUP", Short: "Remove a host group and its users", Args: command.OneName,
		Long: `The proxies stop serving the group, and its primary becomes read-only. No data is deleted,
and "zeroctl config rollback" brings the group back. Without a terminal, --yes is needed.`,
		Example: "  zeroctl group remove billing",
		RunE: func(cmd *cobra.Command, args []string) error {
			if !a.Streams.InTTY && !e.Yes {
				return exit.Usagef("--yes is missing: removing host group %s stops its writes", args[0])
			}
			return e.Run(cmd.Context(), "group remove "+args[0], confedit.RemoveGroup(args[0]), "The configuration has no host group "+args[0]+".")
		},
	}, &e.Flags)
	YesFlag(remove, &e.Yes)
	complete.Arg(a, remove, lookup.GroupNames)
	parent.AddCommand(add, remove, setCommand(a))
	return parent
}
