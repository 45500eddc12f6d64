package ctl

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/zerokeeper/zero/cli/internal/view"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/wait"
)

const (
	taskBar = 20
	// taskSilence is how long zeroctl follows a task while no keeper answers.
	taskSilence = 2 * time.Minute
)

// startTask sends a request that starts a clone or a backup, follows the task and prints the outcome.
func (a *app) startTask(ctx context.Context, request string, body any, noWait bool) error {
	var task api.Task
	if err := a.write(ctx, 0, request, body, &task); err != nil {
		return err
	}
	if noWait {
		return a.showTask(task, api.TaskDone)
	}
	return a.finishTask(ctx, task, api.TaskDone)
}

// finishTask follows a task to its end. Any state but want is an error.
func (a *app) finishTask(ctx context.Context, task api.Task, want string) error {
	if err := a.followTask(ctx, &task); err != nil {
		return failed(api.OutcomeUnknown, "stopped watching, but the %s of %s continues: %v", task.Kind, task.Address, err)
	}
	return a.showTask(task, want)
}

// followTask updates a task until it ends. A terminal gets a bar on stderr, and a log gets one line for each phase.
func (a *app) followTask(ctx context.Context, task *api.Task) error {
	const erase = "\r\x1b[K"
	if a.streams.ErrTTY {
		a.busy = true
		defer func() { a.busy = false; fmt.Fprint(a.streams.Err, erase) }()
	}
	for phase, heard := "", time.Now(); task.State == api.TaskRunning; {
		switch line := printable(progressText(*task), false); {
		case a.streams.ErrTTY:
			fmt.Fprint(a.streams.Err, erase, line)
		case task.Phase != phase && a.output != formatJSON:
			phase = task.Phase
			fmt.Fprintln(a.streams.Err, line)
		}
		if !wait.Sleep(ctx, progressEvery) {
			return ctx.Err()
		}
		var answer api.TaskListAnswer
		switch err := a.read(ctx, api.TaskList, api.TaskListRequest{ID: task.ID, Kind: task.Kind, Address: task.Address}, &answer); {
		case err == nil && len(answer.Tasks) == 0:
			return fmt.Errorf("the keepers have no record %s", task.ID)
		case err == nil:
			*task, heard = answer.Tasks[0], time.Now()
		case !passing(err) || time.Since(heard) > taskSilence:
			return err
		}
	}
	return nil
}

// progressText shows a running task in one line of at most 80 columns.
func progressText(t api.Task) string {
	parts := []string{cmp.Or(t.Phase, "starting")}
	if t.Total > 0 {
		share := min(max(float64(t.Bytes)/float64(t.Total), 0), 1) // the total is an estimate
		parts = append(parts, fmt.Sprintf("[%-*s] %3d%%", taskBar, strings.Repeat("#", int(share*taskBar)), int(share*100)))
	}
	if t.Bytes > 0 {
		parts = append(parts, view.Size(uint64(t.Bytes)))
	}
	if t.Rate > 0 {
		parts = append(parts, view.Size(uint64(t.Rate))+"/s")
	}
	if left := (time.Duration(t.LeftMS) * time.Millisecond).Round(time.Second); left > 0 {
		parts = append(parts, left.String()+" left")
	}
	return strings.Join(parts, gap)
}

// taskText shows a task's progress or outcome.
func taskText(t api.Task) string {
	switch {
	case t.State == api.TaskRunning:
		return progressText(t)
	case t.State == api.TaskDone:
		text := fmt.Sprintf("%s in %s", view.Size(uint64(t.Bytes)), view.Millis(float64(t.EndedMS-t.StartedMS)))
		if t.Lacks != "" {
			text += "; warning: the copy lacks " + t.Lacks
		}
		return text
	case t.Phase == "":
		return t.Error
	}
	return strings.TrimSuffix(fmt.Sprintf("in phase %s: %s", t.Phase, t.Error), ": ")
}

// showTask prints one task. An outcome other than want is an error.
func (a *app) showTask(task api.Task, want string) error {
	v := output{JSON: task, Text: func(t *text) {
		place := "location"
		if task.Kind == api.TaskClone {
			place = "old data"
		}
		t.Fields(task.Kind, task.ID, "datasource", task.Address, "donor", task.Donor, "started", clock(time.UnixMilli(task.StartedMS))+" by "+task.By,
			"state", task.State, "progress", taskText(task), "position", task.Position, place, task.Location)
	}}
	if task.State != want && task.State != api.TaskRunning {
		code := api.Common
		if task.State == api.TaskLost {
			code = api.OutcomeUnknown
		}
		v.Err = failed(code, "the %s of %s ended as %s: %s", task.Kind, task.Address, task.State, taskText(task))
	}
	return a.answer(v)
}

// listTasks prints the keepers' records, newest first.
func (a *app) listTasks(ctx context.Context, request api.TaskListRequest) error {
	tasks, err := pages(ctx, 0, func(ctx context.Context, page api.Page) ([]api.Task, string, error) {
		var answer api.TaskListAnswer
		request.Page = page
		err := a.read(ctx, api.TaskList, request, &answer)
		return answer.Tasks, answer.Next, err
	})
	if err != nil {
		return err
	}
	return a.answer(output{JSON: api.TaskListAnswer{Tasks: tasks}, Text: func(t *text) {
		t.Table([]string{"STARTED", "KIND", "GROUP", "DATASOURCE", "BY", "STATE", "PROGRESS"}, each(tasks, func(task api.Task) []any {
			state := cell{task.State, plain}
			if task.State == api.TaskFailed || task.State == api.TaskLost {
				state = cell{task.State, bad}
			}
			return []any{clock(time.UnixMilli(task.StartedMS)), task.Kind, task.HostGroup, task.Address, task.By, state, taskText(task)}
		}))
	}})
}
