package configs

import (
	"context"
	"errors"
	"fmt"
	"os"

	"github.com/spf13/cobra"

	"github.com/zerokeeper/zero/cli/ctl/internal/app"
	"github.com/zerokeeper/zero/cli/ctl/internal/exit"
	"github.com/zerokeeper/zero/cli/ctl/internal/input"
	"github.com/zerokeeper/zero/cli/ctl/internal/printer"
	"github.com/zerokeeper/zero/cli/ctl/internal/text"
	"github.com/zerokeeper/zero/cli/internal/retention"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/conf"
	"github.com/zerokeeper/zero/transport/durable"
)

// draft is an operator's edit of the live version, in a file of its own.
type draft struct {
	app *app.App
	pushFlags
	editor, path string
	base         *api.ConfigShowAnswer // the version that the file is an edit of
}

func editCommand(a *app.App, f *Flags) *cobra.Command {
	d := &draft{app: a}
	cmd := ClusterFlag(devFlag(&cobra.Command{
		Use: "edit", Short: "Change the live version in an editor", Args: cobra.NoArgs,
		Long: `Opens the live version in $VISUAL or $EDITOR, checks the result, shows the difference and asks
before it publishes. If somebody has published a version meanwhile, the command carries your
edit over to that one, and asks again. An edit that is not published stays in a file, which
the command names.`,
		Example: "  zeroctl config edit --comment \"never promote db3\"",
		RunE:    func(cmd *cobra.Command, _ []string) error { return d.run(cmd.Context(), f.Cluster) },
	}, &d.dev), f)
	cmd.Flags().StringVar(&d.comment, "comment", "config edit", "comment to store with the version")
	cmd.Flags().BoolVar(&d.yes, "yes", false, "publish without asking, unless another version came first")
	allowFlag(cmd, &d.allow)
	return cmd
}

func (d *draft) run(ctx context.Context, cluster string) (err error) {
	d.editor, err = d.app.Streams.Editor()
	if err != nil {
		return exit.Usagef("%w", err)
	}
	d.base, _, err = (&Editor{App: d.app, Flags: Flags{cluster}}).Live(ctx)
	if err != nil {
		return err
	}
	file, err := os.CreateTemp("", "zero-"+d.base.ConfigID+"-*.yaml")
	if err != nil {
		return fmt.Errorf("make a file to edit: %w", err)
	}
	d.path = file.Name()
	_, err = file.WriteString(d.base.Content)
	if err := errors.Join(err, file.Close()); err != nil {
		return errors.Join(err, os.Remove(d.path))
	}
	pushed, err := d.editAndPublish(ctx)
	d.finish(err == nil && (pushed == nil || pushed.RolledBack == ""))
	switch {
	case err != nil:
		return err
	case pushed == nil:
		return (&Editor{App: d.app, Flags: Flags{d.base.Cluster}}).Report(false, "Version "+d.base.ConfigID+" stays live.")
	}
	return showPushed(d.app, pushed, "")
}

// finish removes the file, unless it has an edit that is not live.
func (d *draft) finish(live bool) {
	content, err := os.ReadFile(d.path)
	switch {
	case errors.Is(err, os.ErrNotExist):
	case live || string(content) == d.base.Content:
		if err := os.Remove(d.path); err != nil {
			d.app.Printer.Warn("%v", err)
		}
	default:
		d.app.Printer.Warn("your edit is kept in %s: `zeroctl config push %[1]s --edit --expect %s` publishes it", d.path, d.base.ConfigID)
	}
}

// editAndPublish returns to the editor after a mistake, for as long as the operator wants. Without a change it returns nil.
func (d *draft) editAndPublish(ctx context.Context) (*api.ConfigPushAnswer, error) {
	for {
		if err := d.app.Streams.Edit(d.editor, d.path); err != nil {
			return nil, err
		}
		pushed, err := d.publish(ctx)
		mendable := err != nil && (exit.Of(err) == exit.BadInput || exit.Of(err) == exit.Refused)
		if !mendable || d.yes || !d.app.Streams.InTTY {
			return pushed, err
		}
		printer.Complain(d.app.Streams.Err, err)
		if input.Confirm(ctx, d.app, "Edit it again?") != nil {
			return nil, &exit.Error{Code: exit.Of(err), API: exit.APICode(err), Err: errors.New("nothing was published")}
		}
	}
}

// publish pushes the file on top of the version that the operator has seen it compared with.
func (d *draft) publish(ctx context.Context) (*api.ConfigPushAnswer, error) {
	for {
		typed, err := input.File(d.app, d.path)
		if err != nil {
			return nil, err
		}
		content, next, err := parseFile(ctx, d.app, typed, d.dev)
		switch {
		case string(content) == d.base.Content:
			return nil, nil
		case err != nil:
			return nil, invalidFile(d.path, err)
		case next.Name != d.base.Cluster:
			return nil, exit.BadInputf("config_name is %s, and this cluster is %s: add a cluster with `zeroctl config push`", next.Name, d.base.Cluster)
		}
		request := api.ConfigPushRequest{Content: string(content), Comment: d.comment, Edit: true, Expect: d.base.ConfigID, Allow: d.allow.String()}
		if err := d.review(ctx, next, &request); err != nil {
			return nil, err
		}
		var pushed api.ConfigPushAnswer
		failure := d.app.Conn.Write(ctx, PushWait, api.ConfigPush, request, &pushed)
		if failure == nil {
			if pushed.RolledBack != "" {
				d.base.ConfigID = pushed.RolledBack // it has the same content
			}
			return &pushed, nil
		}
		live, err := Version(ctx, d.app, api.ConfigShowRequest{Cluster: d.base.Cluster})
		if err != nil || live.ConfigID == d.base.ConfigID || live.Content == request.Content {
			return nil, explainOldLeader(ctx, d.app, next.Edition, failure)
		}
		if err := d.carryOver(content, live); err != nil {
			return nil, err
		}
	}
}

// review shows what would change, and asks.
func (d *draft) review(ctx context.Context, next *conf.Config, request *api.ConfigPushRequest) error {
	was, err := parseStored(d.base)
	if err != nil {
		return err
	}
	var backups retention.Review
	if !d.yes {
		backups = retention.Of(was, d.base.UnconfirmedRetention, next, expiryCounter(ctx, d.app))
	}
	t := text.NewWriter(d.app.Streams.Err, d.app.Streams.Color(d.app.Streams.ErrTTY))
	diffText(t, conf.Diff([]byte(d.base.Content), []byte(request.Content)), d.base.ConfigID, "your edit")
	changes, _ := conf.EditionEffects(was, next)
	changesText(t, "CHANGES FROM THE DEFAULTS VERSION", changes, next.Edition)
	for _, w := range next.Warnings {
		t.Line("warning: %s", w)
	}
	for _, line := range append(conf.Removals(was, next), backups.Lines...) {
		t.Marked(text.Bad, "It %s", line)
	}
	if err := t.Flush(); err != nil {
		return fmt.Errorf("write the difference: %w", err)
	}
	if d.yes {
		return warnOfChange(ctx, d.app, "your edit", d.base, next, request)
	}
	request.ConfirmRetention = backups.Confirmation()
	if err := input.Confirm(ctx, d.app, "Publish it?"); err != nil {
		return fmt.Errorf("nothing was published: %w", err)
	}
	return nil
}

// carryOver makes the file an edit of a version that came first. It fails unless the operator can be asked about the result.
func (d *draft) carryOver(content []byte, live *api.ConfigShowAnswer) error {
	merged, clean := conf.Merge([]byte(d.base.Content), content, []byte(live.Content))
	if err := durable.Write(d.path, merged, 0o600); err != nil {
		return fmt.Errorf("carry the edit over to version %s: %w", live.ConfigID, err)
	}
	d.base = live
	news := fmt.Sprintf("%s has published version %s meanwhile", live.Author, live.ConfigID)
	switch {
	case !clean:
		news += ", and changed the same lines: choose between those from <<<<<<< to >>>>>>>"
	case !d.yes:
		d.app.Printer.Warn("%s; this is your edit on top of it", news)
		return nil
	}
	return &exit.Error{Code: exit.Refused, API: api.Conflict, Err: errors.New(news)}
}
