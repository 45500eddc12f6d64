package command

import (
	"context"
	"time"

	"github.com/zerokeeper/zero/cli/ctl/internal/app"
	"github.com/zerokeeper/zero/cli/ctl/internal/exit"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/wait"
)

// Await follows a change that the keepers have accepted. It polls until pending, which says what is still missing,
// returns "". It keeps polling while no keeper answers.
func Await(ctx context.Context, a *app.App, limit time.Duration, what string, pending func(context.Context) (string, error)) error {
	defer a.Printer.Progress("waiting for %s", what)()
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	state := "no keeper answered"
	for {
		missing, err := pending(ctx)
		switch {
		case err == nil && missing == "":
			return nil
		case err == nil:
			state = missing
		case exit.Of(err) == exit.BadInput:
			return err
		case ctx.Err() == nil:
			state = err.Error()
		}
		if !wait.Sleep(ctx, PollEvery) {
			return exit.Failedf(api.Common, "%s is not finished and continues: %s", what, state)
		}
	}
}

// PollEvery is the poll interval for a running switch or another accepted change.
const PollEvery = 100 * time.Millisecond
