package configs

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/zerokeeper/zero/cli/ctl/internal/app"
	"github.com/zerokeeper/zero/cli/ctl/internal/complete"
	"github.com/zerokeeper/zero/cli/ctl/internal/exit"
	"github.com/zerokeeper/zero/cli/ctl/internal/input"
	"github.com/zerokeeper/zero/cli/ctl/internal/printer"
	"github.com/zerokeeper/zero/cli/ctl/internal/text"
	"github.com/zerokeeper/zero/cli/internal/view"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/conf"
)

// Default and maximum of --wait, the time that proxies have to apply a version.
const (
	PushWait    = 10 * time.Second
	maxPushWait = 10 * time.Minute
)

type pushFlags struct {
	comment, expect string
	edit, dev, yes  bool
	wait            time.Duration
	allow           consents
}

func pushCommand(a *app.App) *cobra.Command {
	f := pushFlags{wait: PushWait}
	cmd := devFlag(&cobra.Command{
		Use: "push FILE", Short: "Publish a configuration and wait for the proxies", Args: cobra.ExactArgs(1),
		Long: `Checks the file, publishes it as a new version and waits until every connected proxy has
applied it. If a proxy refuses the version, the keepers roll back and the exit code is
4. With push_when_fail the version stays live and the exit code is 5. A push never moves
a primary: use "zeroctl switchover".

The file replaces the cluster's configuration, but a file without backup or notify keeps the
live ones: "zeroctl backup disable" and "zeroctl notify remove" end those. The command names
every host group, server and user that the file lacks, and every password that it replaces,
as a file from before "zeroctl user password" does. It also names what a lower or missing
defaults version changes. If the standard input is a terminal, it asks first.

The command also names the later versions that an old file would undo. Without a terminal it
warns. From defaults version 2 on, it then refuses to undo the change of a command such as
"zeroctl user password", unless --yes or --expect is given.`,
		Example: `  zeroctl config push zero.yaml --comment "two more replicas"
  zeroctl config show | sed s/1024/2048/ | zeroctl config push - --edit --expect 1.0.3`,
		RunE: func(cmd *cobra.Command, args []string) error { return push(cmd.Context(), a, args[0], f) },
	}, &f.dev)
	cmd.Flags().StringVar(&f.comment, "comment", "", "comment to store with the version")
	cmd.Flags().BoolVar(&f.edit, "edit", false, "a small change: raises the last digit of the version, not the first")
	cmd.Flags().StringVar(&f.expect, "expect", "", "refuse unless this is the live version")
	YesFlag(cmd, &f.yes)
	allowFlag(cmd, &f.allow)
	cmd.Flags().DurationVar(&f.wait, "wait", PushWait, "timeout for the proxies to apply the version")
	return cmd
}

func push(ctx context.Context, a *app.App, name string, f pushFlags) error {
	if err := checkWait(f.wait); err != nil {
		return err
	}
	if f.expect != "" {
		if _, err := conf.ParseVersion(f.expect); err != nil {
			return exit.Usagef("--expect: %w", err)
		}
	}
	content, err := input.File(a, name)
	if err != nil {
		return err
	}
	content, parsed, err := parseFile(ctx, a, content, f.dev)
	if err != nil {
		return invalidFile(name, err)
	}
	request := api.ConfigPushRequest{Content: string(content), Comment: f.comment, Edit: f.edit, Expect: f.expect, WaitMS: f.wait.Milliseconds(), Allow: f.allow.String()}
	if err := confirmPush(ctx, a, name, f, parsed, &request); err != nil {
		return err
	}
	done := a.Printer.Progress("pushing %s; waiting for the proxies", name)
	defer done()
	var pushed api.ConfigPushAnswer
	if err := a.Conn.Write(ctx, f.wait, api.ConfigPush, request, &pushed); err != nil {
		return explainOldLeader(ctx, a, parsed.Edition, err)
	}
	done()
	return showPushed(a, &pushed, "")
}

// checkWait enforces the range of --wait that the keepers accept.
func checkWait(wait time.Duration) error {
	if wait < time.Millisecond || wait > maxPushWait {
		return exit.Usagef("--wait %s: want 1ms to %s", wait, maxPushWait)
	}
	return nil
}

// showPushed shows the outcome of a push, or of a rollback. of is the version that a rollback has published again.
func showPushed(a *app.App, p *api.ConfigPushAnswer, of string) error {
	v := printer.Output{JSON: p, Text: func(t *text.Writer) {
		pushedText(t, p)
		if of != "" && p.RolledBack == "" {
			t.Line("It has the content of version %s.", of)
		}
	}}
	if p.RolledBack != "" {
		v.Err = &exit.Error{Code: exit.Refused, API: api.ConfigCheck, Err: fmt.Errorf(
			"version %s was refused by %s; version %s with the content from before is live", p.ConfigID, cmp.Or(refusers(p.Proxies), "a proxy"), p.RolledBack)}
	}
	if missing := refusers(p.Proxies); v.Err == nil && missing != "" {
		v.Err = exit.Unhealthyf("version %s is live, but %s did not apply it", p.ConfigID, missing)
	}
	return a.Printer.Answer(v)
}

// refusers names the proxies that did not apply a version.
func refusers(acks []api.ProxyAck) string {
	var out []string
	for _, p := range acks {
		if !p.Applied {
			out = append(out, fmt.Sprintf("proxy %s (%s)", p.ID, p.Error))
		}
	}
	return strings.Join(out, ", ")
}

func pushedText(t *text.Writer, p *api.ConfigPushAnswer) {
	applied := 0
	for _, ack := range p.Proxies {
		if ack.Applied {
			applied++
		}
	}
	for _, w := range p.Warnings {
		t.Line("warning: %s", w)
	}
	state := "live"
	if p.RolledBack != "" {
		state = "rolled back"
	}
	t.Line("version %s of cluster %s is %s; %d of %s applied it", p.ConfigID, p.Cluster, state, applied, view.Count(len(p.Proxies), "proxy", "proxies"))
	if applied < len(p.Proxies) {
		ackTable(t, p.Proxies)
		if p.RolledBack == "" {
			t.Line("A proxy that was not reached fetches it when it is back; one that refused it keeps what it has.")
		}
	}
}

func rollbackCommand(a *app.App, f *Flags) *cobra.Command {
	var comment string
	var yes bool
	var allow consents
	wait := PushWait
	cmd := ClusterFlag(&cobra.Command{
		Use: "rollback [VERSION]", Short: "Publish the content of an older version again", Args: cobra.MaximumNArgs(1),
		Long: `Publishes the content of VERSION, or of the version before the live one, as a new
version. A rollback never moves the primary of a host group. A removed group returns
with the primary that it had. A server that has changed its address keeps the new one.
A version without backup or notify keeps the live ones.

If the live version is a rollback itself, the command needs VERSION. The version before
the live one is then the one that was taken back.

The command names every host group, server and user that it removes, and every password that
it replaces. If the standard input is a terminal, it asks first.`,
		Example: "  zeroctl config rollback\n  zeroctl config rollback 1.0.3 --comment \"too many connections\"",
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := checkWait(wait); err != nil {
				return err
			}
			request := api.ConfigRollbackRequest{Cluster: f.Cluster, Comment: comment, WaitMS: wait.Milliseconds(), Allow: allow.String()}
			if len(args) == 1 {
				if _, err := conf.ParseVersion(args[0]); err != nil {
					return exit.BadInputf("VERSION: %w", err)
				}
				request.ConfigID = args[0]
			} else if err := aimRollback(cmd.Context(), a, &request); err != nil {
				return err
			}
			instead, err := confirmRollback(cmd.Context(), a, yes, &request)
			if err != nil {
				return err
			}
			name, body, of := api.ConfigRollback, any(request), request.ConfigID
			if instead != nil {
				name, body, of = api.ConfigPush, instead, ""
			}
			done := a.Printer.Progress("rolling back; waiting for the proxies")
			defer done()
			var pushed api.ConfigPushAnswer
			if err := a.Conn.Write(cmd.Context(), wait, name, body, &pushed); err != nil {
				return err
			}
			done()
			return showPushed(a, &pushed, of)
		},
	}, f)
	cmd.Flags().StringVar(&comment, "comment", "", "comment to store with the version")
	YesFlag(cmd, &yes)
	allowFlag(cmd, &allow)
	cmd.Flags().DurationVar(&wait, "wait", wait, "timeout for the proxies to apply the version")
	complete.Arg(a, cmd, configVersions(f))
	return cmd
}
