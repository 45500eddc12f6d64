package configs

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/zerokeeper/zero/cli/ctl/internal/app"
	"github.com/zerokeeper/zero/cli/ctl/internal/command"
	"github.com/zerokeeper/zero/cli/ctl/internal/complete"
	"github.com/zerokeeper/zero/cli/ctl/internal/exit"
	"github.com/zerokeeper/zero/cli/ctl/internal/lookup"
	"github.com/zerokeeper/zero/cli/ctl/internal/printer"
	"github.com/zerokeeper/zero/cli/ctl/internal/text"
	"github.com/zerokeeper/zero/cli/internal/confedit"
	"github.com/zerokeeper/zero/cli/internal/view"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/tuning"
)

// tryWait outlasts the leader's wait for the agents' verdicts.
const tryWait = 35 * time.Second

func setCommand(a *app.App) *cobra.Command {
	var list bool
	var limit time.Duration
	cmd := &cobra.Command{
		Use: "set GROUP [NAME=VALUE...]", Short: "Show or change the settings of a host group's servers", Args: cobra.MinimumNArgs(1),
		Long: `Each server's program judges the values first. They then go into the configuration, and
so also reach later servers. Dynamic ones apply at once, replicas first. The others are
pending until "zeroctl group restart".

A buffer's size may be a percentage of each host's memory. NAME=default returns each server
to its own value. Without a setting, the command shows the wanted and the running values.`,
		Example: "  zeroctl group set orders max_connections=500 innodb_buffer_pool_size=60%\n  zeroctl group set orders",
		RunE: func(cmd *cobra.Command, args []string) error {
			changes, err := ParseSettings(args[1:])
			if err != nil {
				return err
			}
			if limit <= 0 || list && len(changes) > 0 {
				return exit.Usagef("--wait must be above 0, and --list takes no settings")
			}
			groups, err := lookup.Groups(cmd.Context(), a, args[0])
			if err != nil || len(groups) == 0 {
				return cmp.Or(err, lookup.NoSuchGroup(args[0]))
			}
			if list {
				names := tuning.Names(groups[0].Flavor)
				return a.Printer.Answer(printer.Output{JSON: map[string]any{"names": names}, Text: func(t *text.Writer) { t.Raw(strings.Join(names, "\n") + "\n") }})
			}
			e := &Editor{App: a, Yes: true}
			e.Cluster = groups[0].Cluster
			return e.setSettings(cmd.Context(), args[0], changes, limit)
		},
	}
	cmd.Flags().BoolVar(&list, "list", false, "print the names that the group may set")
	cmd.Flags().DurationVar(&limit, "wait", 2*time.Minute, "how long to wait for the servers")
	complete.Arg(a, cmd, lookup.GroupNames)
	return cmd
}

// ParseSettings reads words of the form NAME=VALUE.
func ParseSettings(words []string) (map[string]string, error) {
	values := map[string]string{}
	for _, word := range words {
		given, value, valued := strings.Cut(word, "=")
		name, _ := tuning.Name(given)
		if _, twice := values[name]; twice || !valued {
			return nil, exit.Usagef("%.64q: give each setting once, as NAME=VALUE without spaces", word)
		}
		if strings.EqualFold(value, tuning.Default) {
			value = tuning.Default
		}
		values[name] = tuning.Basic(name, value)
	}
	return values, nil
}

func (e *Editor) setSettings(ctx context.Context, group string, changes map[string]string, limit time.Duration) error {
	now, err := e.showSettings(ctx, group)
	if err != nil {
		return err
	}
	if len(changes) == 0 {
		return printSettings(e.App, now, view.SettingNames(now), nil)
	}
	names := slices.Sorted(maps.Keys(changes))
	again := slices.DeleteFunc(slices.Clone(names), func(name string) bool { return view.WantedSetting(now, name) != changes[name] })
	comment := fmt.Sprintf("group set %s %.150s", group, strings.Join(tuning.Pairs(changes), " "))
	edit := confedit.SetSettings(group, changes)
	if err := e.askOfDoubts(ctx, edit); err != nil {
		return err
	}
	if err := e.ApplySettings(ctx, group, comment, edit, again); err != nil {
		return err
	}
	now, err = e.AwaitSettings(ctx, group, again, limit)
	if err == nil && len(settingRefusals(now, names)) > 0 {
		err = exit.Failedf(api.TaskRefused, "the configuration has the settings, but not every server takes them")
	}
	return printSettings(e.App, now, names, err)
}

// AwaitSettings waits until each server that runs has done what it can, also for the settings that it applies again.
func (e *Editor) AwaitSettings(ctx context.Context, group string, again []string, limit time.Duration) (now api.SettingsAnswer, err error) {
	err = command.Await(ctx, e.App, limit, "the change of the settings", func(ctx context.Context) (string, error) {
		latest, err := e.showSettings(ctx, group)
		if err != nil {
			return "", err
		}
		now = latest
		for _, s := range now.Servers {
			stale := slices.ContainsFunc(again, func(name string) bool {
				overridden := has(s.Changed, name) && has(now.Values, name) && !has(s.Pending, name) && !has(s.Refused, name)
				return overridden || has(s.Failed, name)
			})
			if s.Away == "" && s.Problem == "" && (!s.Done || stale) {
				return s.Address + " has not applied them yet", nil
			}
		}
		return "", nil
	})
	return now, err
}

func (e *Editor) showSettings(ctx context.Context, group string) (answer api.SettingsAnswer, err error) {
	err = e.App.Conn.Read(ctx, api.SettingsShow, api.SettingsRequest{HostGroup: group}, &answer)
	if exit.APICode(err) == api.UnknownRequest {
		err = api.Errorf(api.UpgradeFirst, "the leading keeper is too old for the servers' settings: upgrade the keepers")
	}
	return answer, err
}

// ApplySettings publishes an edit of a group's settings, unless a server refuses what it changes. again is that of api.SettingsRequest.
func (e *Editor) ApplySettings(ctx context.Context, group, comment string, edit confedit.Edit, again []string) error {
	changes, err := e.TrySettings(ctx, group, edit, again)
	if changes && err == nil {
		_, err = e.Apply(ctx, comment, edit)
	}
	return err
}

// TrySettings is ApplySettings without the publication. It reports whether there is anything to publish.
func (e *Editor) TrySettings(ctx context.Context, group string, edit confedit.Edit, again []string) (changes bool, _ error) {
	_, was, next, err := e.preview(ctx, edit)
	if err != nil || next.Digest() == was.Digest() && len(again) == 0 {
		return false, err
	}
	g, _ := next.HostGroup(group) // the edit has found it
	var tried api.SettingsAnswer
	if err := e.App.Conn.Write(ctx, tryWait, api.SettingsTry, api.SettingsRequest{HostGroup: group, Values: g.Settings, Again: again}, &tried); err != nil {
		return false, err
	}
	touched := slices.DeleteFunc(tuning.Names(g.Flavor), func(name string) bool {
		return view.WantedSetting(tried, name) == view.WantedSetting(api.SettingsAnswer{Values: g.Settings}, name) && !slices.Contains(again, name)
	})
	if refusals := settingRefusals(tried, touched); len(refusals) > 0 {
		err := fmt.Errorf("nothing was changed: %s", strings.Join(refusals, "; "))
		if slices.ContainsFunc(tried.Servers, func(s api.ServerSettings) bool { return s.Problem != "" }) { // it may pass
			return false, &exit.Error{Code: exit.Refused, API: api.TaskRefused, Err: err}
		}
		return false, exit.BadInputf("%w", err)
	}
	return true, nil
}
