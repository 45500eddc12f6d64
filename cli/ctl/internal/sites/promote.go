package sites

import (
	"cmp"
	"context"
	"time"

	"github.com/spf13/cobra"

	"github.com/zerokeeper/zero/cli/ctl/internal/command"
	"github.com/zerokeeper/zero/cli/ctl/internal/exit"
	"github.com/zerokeeper/zero/cli/ctl/internal/hangup"
	"github.com/zerokeeper/zero/cli/ctl/internal/text"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/site"
)

func (r *run) promoteCommand() *cobra.Command {
	var request site.PromoteRequest
	var limit time.Duration
	cmd := r.asking(r.command(&cobra.Command{
		Use: "promote GROUP", Short: "Move the writes to this site", Args: command.OneName,
		Long: `Run it at the standby. The other site stops writing and becomes the standby, and this one
opens once it has every write. A source outside zero must be read-only already. The move
continues if the command is interrupted, and the same command joins it.

--source-lost opens without the source, and gives up the writes that have not arrived.
zero cannot fence a site that it cannot reach: keep the applications away from it.`,
		Example: "  zeroctl site promote orders --reason \"power work\"\n  zeroctl site promote orders --source-lost",
	}, func(ctx context.Context, _ []string) error {
		if limit <= 0 {
			return exit.Usagef("--wait must be above 0")
		}
		request.HostGroup, request.WaitMS = r.group.Name, limit.Milliseconds()
		return r.promote(ctx, request, limit)
	}))
	cmd.Flags().BoolVar(&request.SourceLost, "source-lost", false, "the source is gone: open without it, and accept the loss")
	cmd.Flags().StringVar(&request.Reason, "reason", "", "why; it is kept with the switch")
	cmd.Flags().DurationVar(&limit, "wait", 10*time.Minute, "how long to wait for the move")
	return hangup.OutliveWaiting(r.a, cmd)
}

func (r *run) promote(ctx context.Context, request site.PromoteRequest, limit time.Duration) error {
	if err := r.agree(ctx, api.SitePromote, request); err != nil {
		return err
	}
	if err := r.take(ctx, r.plan); err != nil {
		return err
	}
	// An interrupted "site follow" has left the users undone. They come first only while another site surely serves.
	before := r.site()
	otherServes := before.OtherRole == api.SiteMain && before.Moving == "" && !request.SourceLost
	if otherServes {
		if err := r.users().Admit(ctx); err != nil {
			return err
		}
	}
	request.Apply = true
	if err := r.apply(ctx, api.SitePromote, request); err != nil {
		return err
	}
	err := r.await(ctx, limit, func(s api.Site) string {
		switch {
		case s.MoveError != "":
			return ""
		case s.Moving == "" && r.group.OpenSwitch != "":
			return "switch " + r.group.OpenSwitch + " is open"
		}
		return s.Moving
	})
	switch s := r.site(); {
	case err != nil || r.group.Site == nil:
	case !s.Writes():
		err = exit.Failedf(api.SwitchAborted, "%s was not promoted: %s", r.group.Name, cmp.Or(s.MoveError, "see `zeroctl events`"))
	case !otherServes:
		r.completeUsers(ctx, before.Outside)
	}
	if err != nil {
		return r.report(err, "")
	}
	return r.answer(nil, func(t *text.Writer) { // without the lag, because the other site only begins to follow
		t.Line("This site takes the writes of %s. Send the applications to its proxies.", r.group.Name)
		t.Fields("may be lost", r.site().MayBeLost)
	})
}

// completeUsers only warns, because a script must see that the site writes.
func (r *run) completeUsers(ctx context.Context, movedIn bool) {
	err := r.users().Admit(ctx)
	if err == nil && movedIn {
		err = r.users().Grant(ctx)
	}
	if err != nil {
		r.a.Printer.Warn("the proxies' users are not complete: %v", unfinished(err))
	}
}
