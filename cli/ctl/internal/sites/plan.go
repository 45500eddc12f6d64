package sites

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/zerokeeper/zero/cli/ctl/internal/exit"
	"github.com/zerokeeper/zero/cli/ctl/internal/input"
	"github.com/zerokeeper/zero/cli/ctl/internal/printer"
	"github.com/zerokeeper/zero/cli/ctl/internal/text"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/site"
)

// planPatience is added to --timeout, because the keepers ask the source before they answer.
const planPatience = time.Minute

func (r *run) asking(cmd *cobra.Command) *cobra.Command {
	cmd.Flags().BoolVar(&r.yes, "yes", false, "carry the plan out without asking")
	return cmd
}

// agree shows the keepers' plan for a request, and returns nil if the operator wants it or nothing is to do.
func (r *run) agree(ctx context.Context, name string, request any, warnings ...string) error {
	if err := r.a.Conn.Write(ctx, planPatience, name, request, &r.plan); err != nil {
		return err
	}
	r.plan.Warnings = append(r.plan.Warnings, warnings...)
	r.trySettings(ctx)
	settled, asJSON := r.yes || len(r.plan.Steps) == 0, r.a.Printer.Format == printer.JSON
	switch {
	case len(r.plan.Obstacles) > 0:
		if !r.dryRun {
			r.plan.Steps = nil
		}
		return r.answer(api.Errorf(api.Conflict, "nothing was changed: host group %s cannot follow its source: %s", r.group.Name, r.obstacles()), r.planText)
	case r.dryRun:
		return r.answer(nil, func(t *text.Writer) {
			r.planText(t)
			t.Line("This was a dry run, and nothing was changed.")
		})
	case !settled && (asJSON || !r.a.Streams.InTTY):
		return r.answer(exit.Usagef("nothing was changed: add --yes to carry this plan out"), r.planText)
	case asJSON: // its one answer comes last
		return nil
	}
	if err := r.answer(nil, r.planText); err != nil || settled {
		return err
	}
	return input.Confirm(ctx, r.a, "Go on?")
}

// obstacles numbers them if there are several.
func (r *run) obstacles() string {
	if len(r.plan.Obstacles) == 1 {
		return r.plan.Obstacles[0]
	}
	list := fmt.Sprintf("remove these %d obstacles, and repeat the command:", len(r.plan.Obstacles))
	for i, obstacle := range r.plan.Obstacles {
		list += fmt.Sprintf("\n%3d. %s", i+1, obstacle)
	}
	return list
}

func (r *run) planText(t *text.Writer) {
	for i, step := range r.plan.Steps {
		t.Line("%d. %s", i+1, step)
	}
	for _, warning := range r.plan.Warnings {
		t.Marked(text.Bad, "warning: %s", printer.PlainWords(strings.ReplaceAll(warning, "\n", "; ")))
	}
}

// apply has the keepers begin the agreed plan. It sends nothing for an empty one, to which nobody has agreed.
func (r *run) apply(ctx context.Context, name string, request any) error {
	if len(r.plan.Steps) == 0 {
		return nil
	}
	var begun site.Plan
	err := r.a.Conn.Write(ctx, planPatience, name, request, &begun)
	if err != nil && exit.APICode(err) == api.OutcomeUnknown { // the next leader joins what the last one began
		err = unfinished(r.a.Conn.Write(ctx, planPatience, name, request, &begun))
	}
	r.plan.Rewind = begun.Rewind
	return err
}

// unfinished keeps a later step's error from passing for a refusal, after which nothing has changed.
func unfinished(err error) error {
	if err == nil {
		return nil
	}
	return exit.Failedf(exit.APICode(err), "%w; the same command resumes here", err)
}
