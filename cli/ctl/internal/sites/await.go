package sites

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/zerokeeper/zero/cli/ctl/internal/command"
	"github.com/zerokeeper/zero/cli/ctl/internal/exit"
	"github.com/zerokeeper/zero/cli/ctl/internal/tasks"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/wait"
)

// await reads the group until pending, which says what is still missing, returns "". It outlasts elections.
func (r *run) await(ctx context.Context, limit time.Duration, pending func(api.Site) string) error {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	var missing, shown string
	for heard, said := time.Now(), time.Now(); ; {
		switch err := r.read(ctx); {
		case err == nil:
			missing, heard = pending(r.site()), time.Now()
			if missing == "" {
				return nil
			}
		case ctx.Err() == nil && (!exit.Transient(err) || time.Since(heard) > tasks.MaxSilence):
			return stoppedWaiting(err)
		}
		if missing != shown && time.Since(said) >= time.Second {
			shown, said = missing, time.Now()
			r.a.Printer.Note("waiting: %s", missing)
		}
		if !wait.Sleep(ctx, command.PollEvery) {
			return stoppedWaiting(fmt.Errorf("%s (%w)", cmp.Or(missing, "no keeper answered"), ctx.Err()))
		}
	}
}

// reread reads the group after a change.
func (r *run) reread(ctx context.Context) error {
	return r.await(ctx, tasks.MaxSilence, func(api.Site) string { return "" })
}

func stoppedWaiting(why error) error {
	return exit.Failedf(api.OutcomeUnknown, "stopped waiting, but the keepers go on, and the same command resumes here: %v", why)
}
