package sites

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/zerokeeper/zero/cli/ctl/internal/exit"
	"github.com/zerokeeper/zero/cli/ctl/internal/tasks"
	"github.com/zerokeeper/zero/cli/internal/work"
	"github.com/zerokeeper/zero/transport/api"
)

// await reads the group until pending, which says what is still missing, returns "". It outlasts elections.
func (r *run) await(ctx context.Context, limit time.Duration, pending func(api.Site) string) error {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	missing := "no keeper answered"
	err := tasks.Await(ctx, r.a, work.Item{State: api.TaskRunning}, func(ctx context.Context) (work.Item, error) {
		if err := r.read(ctx); err != nil {
			return work.Item{}, err
		}
		if missing = pending(r.site()); missing == "" {
			return work.Item{State: api.TaskDone}, nil
		}
		return work.Item{State: api.TaskRunning, Waits: []string{missing}}, nil
	})
	if errors.Is(err, tasks.ErrLeft) {
		err = fmt.Errorf("%s (%w)", missing, ctx.Err())
	}
	if err != nil {
		return stoppedWaiting(err)
	}
	return nil
}

// reread reads the group after a change.
func (r *run) reread(ctx context.Context) error {
	return r.await(ctx, tasks.MaxSilence, func(api.Site) string { return "" })
}

func stoppedWaiting(why error) error {
	return exit.Failedf(api.OutcomeUnknown, "stopped waiting, but the keepers go on, and the same command resumes here: %v", why)
}
