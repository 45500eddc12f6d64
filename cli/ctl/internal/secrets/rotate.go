package secrets

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/zerokeeper/zero/cli/ctl/internal/app"
	"github.com/zerokeeper/zero/cli/ctl/internal/configs"
	"github.com/zerokeeper/zero/cli/ctl/internal/exit"
	"github.com/zerokeeper/zero/cli/ctl/internal/printer"
	"github.com/zerokeeper/zero/cli/ctl/internal/tasks"
	"github.com/zerokeeper/zero/cli/ctl/internal/text"
	"github.com/zerokeeper/zero/cli/internal/work"
	"github.com/zerokeeper/zero/transport/api"
)

func rotateCommand(a *app.App) *cobra.Command {
	var patience time.Duration
	cmd := &cobra.Command{
		Use: "rotate", Short: "Change the passwords of zero's own accounts", Args: cobra.NoArgs,
		Long: `Gives the accounts of agents, replication, probes, clones and comparisons new passwords on
all servers. Nothing restarts, and applications go on. The keepers finish the change even if
this command ends; a second run meanwhile waits for the same change.`,
		RunE: func(cmd *cobra.Command, _ []string) error { return rotate(cmd.Context(), a, patience) },
	}
	cmd.Flags().DurationVar(&patience, "wait", 5*time.Minute, "how long to wait for the end")
	return cmd
}

func rotate(ctx context.Context, a *app.App, patience time.Duration) error {
	var now api.PasswordRotation
	if err := a.Conn.Write(ctx, configs.PushWait, api.SecretRotate, struct{}{}, &now); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	err := tasks.Await(ctx, a, work.OfPasswords(now), func(ctx context.Context) (work.Item, error) {
		var next api.PasswordRotation
		err := a.Conn.Read(ctx, api.SecretRotation, struct{}{}, &next)
		if err == nil {
			now = next
		} else if ctx.Err() == nil && len(now.Waits) == 0 {
			now.Waits = []string{"the keepers: " + err.Error()}
		}
		return work.OfPasswords(now), err
	})
	if err != nil && !errors.Is(err, tasks.ErrLeft) && !exit.Transient(err) {
		return fmt.Errorf("the keepers go on with the change: %w", err)
	}
	v := printer.Output{JSON: now, Text: func(t *text.Writer) {
		item := work.OfPasswords(now)
		t.Line("%s", cmp.Or(item.Outcome, item.Step))
		for _, what := range now.Waits {
			t.Line("Waiting for %s", what)
		}
	}}
	if now.Step != api.PasswordsDone {
		v.Err = exit.Unhealthyf("the change is unfinished, so the old passwords may still work; the keepers go on with it")
	}
	return a.Printer.Answer(v)
}
