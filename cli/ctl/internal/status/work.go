package status

import (
	"context"

	"github.com/zerokeeper/zero/cli/ctl/internal/app"
	"github.com/zerokeeper/zero/cli/ctl/internal/exit"
	"github.com/zerokeeper/zero/cli/ctl/internal/tasks"
	"github.com/zerokeeper/zero/cli/ctl/internal/text"
	"github.com/zerokeeper/zero/cli/internal/work"
	"github.com/zerokeeper/zero/transport/api"
)

// runningWork is the part of the status about long work. It never changes the verdict.
type runningWork struct {
	Work       []work.Item `json:"work,omitempty"`
	WorkUnread []string    `json:"workUnread,omitempty"`
}

func readWork(ctx context.Context, a *app.App, group string) runningWork {
	var records api.WorkListAnswer
	err := a.Conn.Read(ctx, api.WorkList, struct{}{}, &records)
	if err != nil && exit.APICode(err) != api.UnknownRequest { // an older keeper has no list
		return runningWork{WorkUnread: []string{err.Error()}}
	}
	return runningWork{work.Running(work.List(records, group)), records.Unread}
}

func (w runningWork) show(t *text.Writer) {
	if len(w.Work)+len(w.WorkUnread) > 0 {
		t.Title("WORK")
		tasks.ItemsText(t, w.Work, w.WorkUnread)
	}
}
