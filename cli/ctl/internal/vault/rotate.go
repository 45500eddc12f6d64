package vault

import (
	"context"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/zerokeeper/zero/cli/ctl/internal/app"
	"github.com/zerokeeper/zero/cli/ctl/internal/configs"
	"github.com/zerokeeper/zero/cli/ctl/internal/exit"
	"github.com/zerokeeper/zero/cli/ctl/internal/printer"
	"github.com/zerokeeper/zero/cli/ctl/internal/text"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/wait"
)

const rotationLook = 200 * time.Millisecond

var stepTexts = map[api.PasswordStep]string{
	api.PasswordsAccept:    "The servers get the new passwords beside the old ones.",
	api.PasswordsUse:       "The agents and proxies change to the new passwords.",
	api.PasswordsReconnect: "The replicas connect again, one at a time.",
	api.PasswordsDiscard:   "The servers discard the old passwords.",
	api.PasswordsDone:      "zero's accounts have new passwords, and every server refuses the old ones.",
}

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
	said := map[string]bool{}
	for began := time.Now(); now.Step != api.PasswordsDone && time.Since(began) < patience; {
		for _, line := range progress(now) {
			if !said[line] {
				a.Printer.Note("%s", line)
			}
			said[line] = true
		}
		if !wait.Sleep(ctx, rotationLook) {
			break
		}
		var next api.PasswordRotation
		switch err := a.Conn.Read(ctx, api.SecretRotation, struct{}{}, &next); {
		case err == nil:
			now = next
		case exit.Transient(err):
			now.Waits = []string{"the keepers: " + err.Error()}
		default:
			return fmt.Errorf("the keepers go on with the change: %w", err)
		}
	}
	v := printer.Output{JSON: now, Text: func(t *text.Writer) {
		for _, line := range progress(now) {
			t.Line("%s", line)
		}
	}}
	if now.Step != api.PasswordsDone {
		v.Err = exit.Unhealthyf("the change is unfinished, so the old passwords may still work; the keepers go on with it")
	}
	return a.Printer.Answer(v)
}

func progress(r api.PasswordRotation) []string {
	lines := []string{stepTexts[r.Step]}
	for _, what := range r.Waits {
		lines = append(lines, "Waiting for "+what)
	}
	return lines
}
