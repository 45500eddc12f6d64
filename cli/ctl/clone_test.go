package ctl

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/zerokeeper/zero/transport/api"
)

// cloning are keepers with a clone that ends in a state.
func cloning(state, why string) *fake {
	running := api.Task{HostGroup: "orders", Address: "db3:3306", By: "ada@bastion", StartedMS: moment.UnixMilli(), TaskReport: api.TaskReport{
		ID: "c1", Kind: api.TaskClone, State: api.TaskRunning, Phase: "copy", Donor: "db2:3306", Bytes: 1 << 30, Total: 4 << 30, Rate: 100 << 20, LeftMS: 30_700,
	}}
	ended := running
	ended.State, ended.Error, ended.EndedMS = state, why, running.StartedMS+41_000
	return &fake{handlers: map[string]handler{
		api.CloneStart: say(running), api.CloneCancel: say(running), api.TaskList: say(api.TaskListAnswer{Tasks: []api.Task{ended}}),
	}}
}

func TestCloneCommands(t *testing.T) {
	t.Parallel()
	var transcript strings.Builder
	for _, c := range []struct{ line, state, why string }{
		{"start db3:3306 --from db2:3306 --force", api.TaskDone, ""},
		{"start db3:3306 -o json", api.TaskFailed, "the disk is full"},
		{"start db3:3306 --no-wait", api.TaskFailed, ""},
		{"status", api.TaskRunning, ""},
		{"status db3:3306", api.TaskLost, "the agent is silent"},
		{"status --wait", api.TaskDone, ""},
		{"cancel db3:3306", api.TaskCancelled, ""},
		{"cancel db3:3306", api.TaskDone, ""},
	} {
		f := cloning(c.state, c.why)
		got := f.run("clone " + c.line)
		fmt.Fprintf(&transcript, "$ clone %s (exit %d)\n", c.line, got.code)
		for _, c := range f.calls {
			fmt.Fprintf(&transcript, "> %s %s\n", c.Name, c.Body)
		}
		fmt.Fprintln(&transcript, got.out+got.err)
	}
	golden(t, "table/clone.txt", transcript.String())
}

func TestCloneBarOutlastsAnElection(t *testing.T) {
	t.Parallel()
	ctx, interrupt := context.WithCancel(t.Context())
	defer interrupt()
	f, asked := cloning(api.TaskRunning, ""), 0
	f.handlers[api.TaskList] = func([]byte) (any, error) {
		if asked++; asked == 2 {
			interrupt()
		}
		return nil, api.ErrNoLeader
	}
	got := run{fake: f, tty: true, ctx: ctx}.do("clone", "start", "db3:3306")
	if asked < 2 || got.code != ExitFailed || !strings.Contains(got.err, "\r\x1b[Kcopy  [#####   ") || !strings.Contains(got.err, "continues") {
		t.Errorf("exit %d after %d requests: %q", got.code, asked, got.err)
	}
}
