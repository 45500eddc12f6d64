package tasks

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/zerokeeper/zero/cli/ctl/internal/app"
	"github.com/zerokeeper/zero/cli/ctl/internal/connection"
	"github.com/zerokeeper/zero/cli/ctl/internal/exit"
	"github.com/zerokeeper/zero/cli/ctl/internal/lists"
	"github.com/zerokeeper/zero/cli/ctl/internal/printer"
	"github.com/zerokeeper/zero/cli/ctl/internal/text"
	"github.com/zerokeeper/zero/cli/internal/work"
	"github.com/zerokeeper/zero/transport/api"
)

// Start sends a request that starts a clone or a backup, follows the task and prints the outcome.
func Start(ctx context.Context, a *app.App, request string, body any, noWait bool) error {
	var task api.Task
	if err := a.Conn.Write(ctx, 0, request, body, &task); err != nil {
		return err
	}
	if noWait {
		return Show(a, task, api.TaskDone)
	}
	return Finish(ctx, a, task, api.TaskDone)
}

// Finish follows a task to its end. Any state but want is an error.
func Finish(ctx context.Context, a *app.App, task api.Task, want string) error {
	if err := Follow(ctx, a, &task); err != nil {
		return exit.Failedf(api.OutcomeUnknown, "stopped watching, but the %s of %s continues: %v", task.Kind, task.Address, err)
	}
	return Show(a, task, want)
}

// Follow updates a task until it ends.
func Follow(ctx context.Context, a *app.App, task *api.Task) error {
	return Await(ctx, a, work.OfTask(*task), func(ctx context.Context) (work.Item, error) {
		var answer api.TaskListAnswer
		if err := a.Conn.Read(ctx, api.TaskList, api.TaskListRequest{ID: task.ID, Kind: task.Kind, Address: task.Address}, &answer); err != nil {
			return work.Item{}, err
		}
		if len(answer.Tasks) == 0 {
			return work.Item{}, fmt.Errorf("the keepers have no record %s", task.ID)
		}
		*task = answer.Tasks[0]
		return work.OfTask(*task), nil
	})
}

// Text shows a task's progress or outcome.
func Text(t api.Task) string {
	item := work.OfTask(t)
	return cmp.Or(item.Outcome, item.Line())
}

// Show prints one task. An outcome other than want is an error.
func Show(a *app.App, task api.Task, want string) error {
	v := printer.Output{JSON: task, Text: func(t *text.Writer) {
		place := "location"
		if task.Kind == api.TaskClone {
			place = "old data"
		}
		t.Fields(task.Kind, task.ID, "server", task.Address, "donor", task.Donor, "started", text.Clock(time.UnixMilli(task.StartedMS))+" by "+task.By,
			"state", task.State, "progress", Text(task), "position", task.Position, place, task.Location)
	}}
	if task.State != want && task.State != api.TaskRunning {
		code := api.Common
		if task.State == api.TaskLost {
			code = api.OutcomeUnknown
		}
		v.Err = exit.Failedf(code, "the %s of %s ended as %s: %s", task.Kind, task.Address, task.State, Text(task))
	}
	return a.Printer.Answer(v)
}

// List prints the keepers' records, newest first.
func List(ctx context.Context, a *app.App, request api.TaskListRequest) error {
	tasks, err := connection.Pages(ctx, 0, func(ctx context.Context, page api.Page) ([]api.Task, string, error) {
		var answer api.TaskListAnswer
		request.Page = page
		err := a.Conn.Read(ctx, api.TaskList, request, &answer)
		return answer.Tasks, answer.Next, err
	})
	if err != nil {
		return err
	}
	return a.Printer.Answer(printer.Output{JSON: api.TaskListAnswer{Tasks: tasks}, Text: func(t *text.Writer) {
		t.Table([]string{"STARTED", "KIND", "GROUP", "SERVER", "BY", "STATE", "PROGRESS"}, lists.Map(tasks, func(task api.Task) []any {
			state := text.Cell{Text: task.State, Style: text.Plain}
			if task.State == api.TaskFailed || task.State == api.TaskLost {
				state = text.Cell{Text: task.State, Style: text.Bad}
			}
			return []any{text.Clock(time.UnixMilli(task.StartedMS)), task.Kind, task.HostGroup, task.Address, task.By, state, Text(task)}
		}))
	}})
}
