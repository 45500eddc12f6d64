package tasks

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/zerokeeper/zero/cli/ctl/internal/app"
	"github.com/zerokeeper/zero/cli/ctl/internal/connection"
	"github.com/zerokeeper/zero/cli/ctl/internal/exit"
	"github.com/zerokeeper/zero/cli/ctl/internal/lists"
	"github.com/zerokeeper/zero/cli/ctl/internal/printer"
	"github.com/zerokeeper/zero/cli/ctl/internal/text"
	"github.com/zerokeeper/zero/cli/internal/view"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/wait"
)

const (
	taskBar = 20
	// MaxSilence is how long zeroctl follows a task while no keeper answers.
	MaxSilence = 2 * time.Minute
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

// Follow updates a task until it ends. A terminal gets a bar on stderr, and a log gets one line for each phase.
func Follow(ctx context.Context, a *app.App, task *api.Task) error {
	const erase = "\r\x1b[K"
	if a.Streams.ErrTTY {
		defer a.Printer.SuspendProgress()()
		defer fmt.Fprint(a.Streams.Err, erase)
	}
	for phase, heard := "", time.Now(); task.State == api.TaskRunning; {
		switch line := a.Printer.Line(ProgressText(*task)); {
		case a.Streams.ErrTTY:
			fmt.Fprint(a.Streams.Err, erase, line)
		case task.Phase != phase && a.Printer.Format != printer.JSON:
			phase = task.Phase
			fmt.Fprintln(a.Streams.Err, line)
		}
		if !wait.Sleep(ctx, printer.ProgressEvery) {
			return ctx.Err()
		}
		var answer api.TaskListAnswer
		switch err := a.Conn.Read(ctx, api.TaskList, api.TaskListRequest{ID: task.ID, Kind: task.Kind, Address: task.Address}, &answer); {
		case err == nil && len(answer.Tasks) == 0:
			return fmt.Errorf("the keepers have no record %s", task.ID)
		case err == nil:
			*task, heard = answer.Tasks[0], time.Now()
		case !exit.Transient(err) || time.Since(heard) > MaxSilence:
			return err
		}
	}
	return nil
}

// ProgressText shows a running task in one line of at most 80 columns.
func ProgressText(t api.Task) string {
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
	return strings.Join(parts, text.Gap)
}

// Text shows a task's progress or outcome.
func Text(t api.Task) string {
	switch {
	case t.State == api.TaskRunning:
		return ProgressText(t)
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

// Show prints one task. An outcome other than want is an error.
func Show(a *app.App, task api.Task, want string) error {
	v := printer.Output{JSON: task, Text: func(t *text.Writer) {
		place := "location"
		if task.Kind == api.TaskClone {
			place = "old data"
		}
		t.Fields(task.Kind, task.ID, "datasource", task.Address, "donor", task.Donor, "started", text.Clock(time.UnixMilli(task.StartedMS))+" by "+task.By,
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
		t.Table([]string{"STARTED", "KIND", "GROUP", "DATASOURCE", "BY", "STATE", "PROGRESS"}, lists.Map(tasks, func(task api.Task) []any {
			state := text.Cell{Text: task.State, Style: text.Plain}
			if task.State == api.TaskFailed || task.State == api.TaskLost {
				state = text.Cell{Text: task.State, Style: text.Bad}
			}
			return []any{text.Clock(time.UnixMilli(task.StartedMS)), task.Kind, task.HostGroup, task.Address, task.By, state, Text(task)}
		}))
	}})
}
