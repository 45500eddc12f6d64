package clone

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/zerokeeper/zero/agent/backup/restore"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/progress"
	"github.com/zerokeeper/zero/transport/wait"
)

func TestAPlanLastsWhileItAdvances(t *testing.T) {
	for name, c := range map[string]struct {
		step, away time.Duration
		want       error
	}{"hours": {time.Minute, 0, nil}, "stalled": {time.Hour, 0, context.DeadlineExceeded}, "nobody asks": {time.Minute, time.Hour, errPlanLeft}} {
		synctest.Test(t, func(t *testing.T) {
			work := func(ctx context.Context, order api.RewindRestoreRequest, tell func(restore.Progress)) (api.RewindPreview, error) {
				tell(restore.Progress{Phase: "reading"})
				for i := 0; i < 180 && wait.Sleep(ctx, c.step); i++ {
					progress.Note(ctx)
				}
				return api.RewindPreview{Backup: order.PlanID}, ctx.Err()
			}
			var p planner
			defer p.stop()
			got, err := p.poll(t.Context(), api.RewindRestoreRequest{PlanID: "replaced"}, work)
			for ; got.Pending == "reading"; wait.Sleep(t.Context(), c.away) {
				got, err = p.poll(t.Context(), api.RewindRestoreRequest{PlanID: "wanted"}, work)
			}
			if !errors.Is(err, c.want) || got.Backup != "wanted" {
				t.Errorf("%s: %+v, %v", name, got, err)
			}
		})
	}
}
