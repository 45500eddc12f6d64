package hosts

import (
	"context"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/zerokeeper/zero/cli/ctl/internal/app"
	"github.com/zerokeeper/zero/cli/ctl/internal/exit"
	"github.com/zerokeeper/zero/cli/internal/containers"
	"github.com/zerokeeper/zero/transport/wait"
)

const rolloutPause = 2 * time.Second

func containerRolloutCommand(a *app.App) *cobra.Command {
	var (
		limit          time.Duration
		prepare, prune bool
	)
	cmd := &cobra.Command{
		Use: "rollout", Short: "Replace the chart's outdated pods, each only while the others are ready", Args: cobra.NoArgs,
		Long:    "Runs in the chart's Deployment NAME-rollout, which sets ROLLOUT_NAME and ROLLOUT_STAMP.",
		Example: "  zeroctl containers rollout --wait 30m",
		RunE: func(cmd *cobra.Command, _ []string) error {
			ctx := cmd.Context()
			name, _ := a.Streams.LookupEnv("ROLLOUT_NAME")
			stamp, _ := a.Streams.LookupEnv("ROLLOUT_STAMP")
			k, err := containers.InPod(ctx, name, containers.AccountParent, a.Streams.LookupEnv)
			if err != nil {
				return exit.BadInputf("this is not the chart's rollout pod: %w", err)
			}
			switch rollouts := k.Rollouts(stamp); {
			case prepare:
				return forEach(ctx, rollouts, containers.Rollout.Prepare)
			case limit > 0:
				ctx, cancel := context.WithTimeout(ctx, limit)
				defer cancel()
				done := func(ctx context.Context) error { return forEach(ctx, rollouts, containers.Rollout.Done) }
				return (&applier{a: a}).repeat(ctx, applyStage{done, time.Second})
			default:
				roll(ctx, a, rollouts, prune)
				return nil
			}
		},
	}
	f := cmd.Flags()
	f.DurationVar(&limit, "wait", 0, "only wait, for at most this long, until all pods are up to date and ready")
	f.BoolVar(&prepare, "prepare", false, "only let the StatefulSets of an earlier chart take the strategy OnDelete")
	f.BoolVar(&prune, "prune-jobs", false, "also delete the Jobs of earlier values, as Helm would")
	return cmd
}

func forEach(ctx context.Context, rollouts []containers.Rollout, do func(containers.Rollout, context.Context) error) error {
	for _, r := range rollouts {
		if err := do(r, ctx); err != nil {
			return fmt.Errorf("%s: %w", r.Name, err)
		}
	}
	return nil
}

// roll works until ctx ends, and says each new reason for waiting.
func roll(ctx context.Context, a *app.App, rollouts []containers.Rollout, prune bool) {
	reasons := map[string]string{}
	tell := func(what string, err error) {
		reason := fmt.Sprint(err)
		if err != nil && ctx.Err() == nil && reason != reasons[what] {
			a.Printer.Note("%s waits: %s", what, reason)
		}
		reasons[what] = reason
	}
	for again := true; again; again = wait.Sleep(ctx, rolloutPause) {
		if prune {
			tell("The removal of earlier Jobs", rollouts[0].PruneJobs(ctx))
		}
		for _, r := range rollouts {
			pod, err := r.Step(ctx)
			tell("The rollout of "+r.Name, err)
			if err == nil && pod != "" {
				a.Printer.Note("Replacing %s.", pod)
			}
		}
	}
}
