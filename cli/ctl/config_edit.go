package ctl

import (
	"cmp"
	"context"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/zerokeeper/zero/cli/internal/confedit"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/conf"
)

// maxEditTries bounds how often an edit starts again because another version was pushed meanwhile.
const maxEditTries = 20

// editor changes one part of a cluster's live configuration.
type editor struct {
	a *app
	configFlags
	yes bool
}

func (e *editor) live(ctx context.Context) (*api.ConfigShowAnswer, *conf.Config, error) {
	version, err := e.a.configShow(ctx, api.ConfigShowRequest{Cluster: e.cluster})
	if err != nil {
		return nil, nil, err
	}
	parsed, err := conf.Parse([]byte(version.Content), conf.Options{Dev: true})
	if err != nil {
		return nil, nil, fmt.Errorf("this zeroctl cannot read version %s, and may need an upgrade: %w", version.ConfigID, err)
	}
	e.cluster = version.Cluster
	return version, parsed, nil
}

// apply publishes an edit, and reports whether there was anything to do. Each push names the version that it has edited, so
// that nobody else's change is lost.
func (e *editor) apply(ctx context.Context, comment string, edit confedit.Edit) (changed bool, failure error) {
	edited := ""
	for range maxEditTries {
		live, _, err := e.live(ctx)
		if err != nil || live.ConfigID == edited {
			return false, cmp.Or(failure, err)
		}
		text, err := edit(live.Content)
		if err != nil {
			return false, badInput("%w", err)
		}
		if text == live.Content {
			return false, nil
		}
		if err := e.confirm(ctx, comment, live, text); err != nil {
			return false, err
		}
		var pushed api.ConfigPushAnswer
		edited = live.ConfigID
		if failure = e.a.write(ctx, pushWait, api.ConfigPush, api.ConfigPushRequest{Content: text, Comment: comment, Edit: true, Expect: edited}, &pushed); failure == nil {
			return true, e.judge(pushed)
		}
	}
	return false, failure
}

func (e *editor) confirm(ctx context.Context, comment string, live *api.ConfigShowAnswer, text string) error {
	if !e.a.streams.InTTY || e.yes {
		return nil
	}
	next, err := conf.Parse([]byte(text), conf.Options{Dev: true})
	if err != nil {
		return err
	}
	return e.a.confirmRemovals(ctx, "`zeroctl "+comment+"`", live, next)
}

func (e *editor) judge(pushed api.ConfigPushAnswer) error {
	missing := refusers(pushed.Proxies)
	if pushed.RolledBack != "" {
		return &exitError{code: ExitRefused, api: api.ConfigCheck, err: fmt.Errorf("the change was rolled back, because %s refused it", cmp.Or(missing, "a proxy"))}
	}
	for _, warning := range pushed.Warnings {
		if !strings.HasPrefix(warning, "version "+pushed.ConfigID+" ") { // those name the removals that the command was for
			e.a.warn("%s", warning)
		}
	}
	if missing != "" {
		e.a.warn("version %s is live, but %s has not applied it; a proxy that is away fetches it when it is back", pushed.ConfigID, missing)
	}
	return nil
}

// run applies an edit, and prints the result and the operator's next step.
func (e *editor) run(ctx context.Context, comment string, edit confedit.Edit, result string) error {
	changed, err := e.apply(ctx, comment, edit)
	if err != nil {
		return err
	}
	return e.report(changed, result)
}

func (e *editor) report(changed bool, result string) error {
	return e.a.answer(output{JSON: map[string]any{"cluster": e.cluster, "changed": changed}, Text: func(t *text) {
		if !changed {
			t.Line("Nothing had to change.")
		}
		t.Line("%s", result)
	}})
}

// chosenGroup returns the named host group, or the only one.
func chosenGroup(c *conf.Config, name string) (string, error) {
	if name == "" && len(c.HostGroups) > 1 {
		return "", usage("--group is missing: cluster %s has %d host groups", c.Name, len(c.HostGroups))
	}
	name = cmp.Or(name, c.HostGroups[0].Name)
	if _, ok := c.HostGroup(name); !ok {
		return "", noSuchGroup(name)
	}
	return name, nil
}

func (e *editor) groupFlag(cmd *cobra.Command, group *string) {
	cmd.Flags().StringVar(group, "group", "", "host group (default: the only one)")
	e.a.complete(cmd, "group", e.a.groupNames)
}

func serverCommand(a *app) *cobra.Command {
	e := &editor{a: a}
	var hostGroup string
	var observer bool
	add := clusterFlag(&cobra.Command{
		Use: "add ADDRESS", Short: "Add a server to a host group", Args: oneName,
		Long: `Adds host:port to the group's configuration. The server's agent then makes it a replica.
"zeroctl join" does this too, and also sets the host up.`,
		Example: "  zeroctl server add 10.0.0.24:3306 --group orders",
		RunE: func(cmd *cobra.Command, args []string) error {
			_, c, err := e.live(cmd.Context())
			if err == nil {
				hostGroup, err = chosenGroup(c, hostGroup)
			}
			if err != nil {
				return err
			}
			return e.run(cmd.Context(), "server add "+args[0], confedit.AddServer(hostGroup, args[0], observer),
				fmt.Sprintf("%s is in host group %s. `zeroctl status` shows whether it needs an agent or a clone.", args[0], hostGroup))
		},
	}, &e.configFlags)
	e.groupFlag(add, &hostGroup)
	add.Flags().BoolVar(&observer, "observer", false, "the server never acknowledges, and is never promoted")
	remove := clusterFlag(&cobra.Command{
		Use: "remove SERVER", Short: "Remove a replica from its host group", Args: oneName,
		Long: `Removes the server from every list of the configuration, and leaves its data alone. Switch
away from a primary first. "zeroctl leave" on the host does this too, and also stops the daemons.`,
		Example: "  zeroctl server remove db3",
		RunE:    func(cmd *cobra.Command, args []string) error { return e.removeServer(cmd.Context(), args[0]) },
	}, &e.configFlags)
	yesFlag(remove, &e.yes)
	return group("server", "Add and remove database servers", add, remove)
}

func (e *editor) removeServer(ctx context.Context, address string) error {
	if err := e.a.serverAddress(ctx, "", &address); err != nil {
		return err
	}
	groups, err := e.a.groups(ctx, "")
	if err != nil {
		return err
	}
	for _, g := range groups {
		if g.Primary == address && len(g.Datasources) > 1 {
			return &exitError{code: ExitRefused, api: api.Conflict, err: fmt.Errorf("%s is the primary of host group %s: run `zeroctl switchover %[2]s` first", address, g.Name)}
		}
	}
	return e.run(ctx, "server remove "+address, confedit.RemoveServer(address), address+" is in no host group. Stop its agent and its replication, or run `zeroctl leave` there.")
}

// withGroupEdits adds the commands that add and remove host groups.
func withGroupEdits(a *app, parent *cobra.Command) *cobra.Command {
	e := &editor{a: a}
	var g confedit.Group
	add := clusterFlag(&cobra.Command{
		Use: "add GROUP", Short: "Add a host group", Args: oneName,
		Long: `Adds a host group with the cluster's probe account and switch rules. The first of --servers
is the primary. The servers need zero's accounts and agents.`,
		Example: "  zeroctl group add billing --servers 10.0.0.25:3306,10.0.0.26:3306,10.0.0.27:3306",
		RunE: func(cmd *cobra.Command, args []string) error {
			g.Name = args[0]
			if len(g.Servers) == 0 {
				return usage("--servers is missing")
			}
			return e.run(cmd.Context(), "group add "+g.Name, confedit.AddGroup(g),
				fmt.Sprintf("Host group %s is configured. Start its agents, and then run `zeroctl user add NAME --group %[1]s`.", g.Name))
		},
	}, &e.configFlags)
	add.Flags().StringSliceVar(&g.Servers, "servers", nil, "the servers as host:port, the primary first")
	add.Flags().StringVar(&g.Flavor, "flavor", "mariadb", "mariadb or mysql")
	remove := clusterFlag(&cobra.Command{
		Use: "remove GROUP", Short: "Remove a host group and its users", Args: oneName,
		Long: `The proxies stop serving the group, and its primary becomes read-only. No data is deleted,
and "zeroctl config rollback" brings the group back. Without a terminal, --yes is needed.`,
		Example: "  zeroctl group remove billing",
		RunE: func(cmd *cobra.Command, args []string) error {
			if !a.streams.InTTY && !e.yes {
				return usage("--yes is missing: removing host group %s stops its writes", args[0])
			}
			return e.run(cmd.Context(), "group remove "+args[0], confedit.RemoveGroup(args[0]), "The configuration has no host group "+args[0]+".")
		},
	}, &e.configFlags)
	yesFlag(remove, &e.yes)
	a.completeArg(remove, a.groupNames)
	parent.AddCommand(add, remove)
	return parent
}
