package sites

import (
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

func (r *run) returnCommand() *cobra.Command {
	var limit time.Duration
	cmd := r.asking(r.command(&cobra.Command{
		Use: "return GROUP", Short: "Give the writes back to the server that the group has migrated from", Args: command.OneName,
		Long: `That server must be read-only, and replicate from this group through a proxy. The group stops
its writes and its scheduled events, and the command ends when that server has every write.
You then open it, and the group becomes its standby again.`,
		Example: "  zeroctl site return orders",
	}, func(ctx context.Context, _ []string) error {
		if limit <= 0 {
			return exit.Usagef("--wait must be above 0")
		}
		return r.giveBack(ctx, limit)
	}))
	cmd.Flags().DurationVar(&limit, "wait", 10*time.Minute, "how long to wait for that server")
	return hangup.OutliveWaiting(r.a, cmd)
}

func (r *run) giveBack(ctx context.Context, limit time.Duration) error {
	request := site.ReturnRequest{HostGroup: r.group.Name}
	if err := r.agree(ctx, api.SiteReturn, request); err != nil {
		return err
	}
	request.Apply = true
	if err := r.apply(ctx, api.SiteReturn, request); err != nil {
		return err
	}
	err := r.await(ctx, limit, func(s api.Site) string {
		if s.Returned {
			return ""
		}
		return s.Moving
	})
	if err == nil && r.site().Writes() {
		err = exit.Failedf(api.SwitchAborted, "%s still takes the writes: `zeroctl switch list` says why its demotion was rolled back", r.group.Name)
	}
	if err != nil || !r.site().Returned {
		return r.report(err, "")
	}
	return r.answer(nil, func(t *text.Writer) {
		t.Line("%s takes no writes, and %s has them all. Run this there, and send the applications to it:", r.group.Name, r.site().Source[0])
		for _, statement := range r.site().OpenWith {
			t.Command("  " + statement + ";")
		}
	})
}
