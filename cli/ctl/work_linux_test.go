package ctl

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/spf13/cobra"

	"github.com/zerokeeper/zero/cli/ctl/internal/app"
	"github.com/zerokeeper/zero/cli/ctl/internal/hangup"
	"github.com/zerokeeper/zero/cli/ctl/internal/terminal"
	"github.com/zerokeeper/zero/transport/api"
)

func wantWork(t *testing.T, got outcome, code int, parts ...string) {
	t.Helper()
	for _, part := range parts {
		if got.code != code || !strings.Contains(got.out+got.err, part) {
			t.Errorf("want exit code %d and %q: %+v", code, part, got)
		}
	}
}

// Each kind of the keepers' work runs when a second terminal first asks, and has ended at its next look.
func TestAnotherTerminalLearnsTheOutcome(t *testing.T) {
	t.Setenv("TMPDIR", t.TempDir())
	records := func(state string) api.WorkListAnswer {
		task := func(kind string) api.Task {
			return api.Task{HostGroup: "orders", Address: "b:1", TaskReport: api.TaskReport{ID: "1", Kind: kind, State: state}}
		}
		return api.WorkListAnswer{
			Tasks:         []api.Task{task(api.TaskClone), task(api.TaskBackup)},
			Restarts:      []api.RollingRestart{{ID: "1", HostGroup: "orders", State: state}},
			Verifications: []api.Verification{{HostGroup: "orders", Run: &api.VerifyRun{ID: "1", State: state}}},
			Rewinds:       []api.Rewind{{ID: "1", HostGroup: "orders", Open: state == api.TaskRunning, Committed: state == api.TaskDone}},
			Switches:      []api.Switch{{ID: "orders-1", HostGroup: "orders", State: state, Open: state == api.TaskRunning}},
			Passwords:     &api.PasswordRotation{Generation: 1, Step: api.PasswordsDone},
		}
	}
	running := records(api.TaskRunning)
	running.Passwords.Step = api.PasswordsUse
	running.Keys = &api.RotationAnswer{OldKeys: []api.Straggler{{Identity: api.Identity{Role: api.RoleAgent, Name: "db3"}}}}
	running.Sites = map[string]api.Site{"orders": {Moving: "the promotion begins"}}
	f := healthy()
	f.handlers[api.WorkList] = say(running)
	for _, command := range []string{"work", "status"} {
		wantWork(t, run{fake: f}.do(command, "--keepers", "10.0.0.1:7001"), ExitOK, "zeroctl clone cancel b:1", "zeroctl backup cancel orders", "zeroctl group restart orders --cancel",
			"zeroctl group verify orders --cancel", "zeroctl backup rewind orders --abort", "zeroctl switch abort orders-1",
			"cannot be cancelled: some hosts", "waiting: agent db3 still has its old key: start it", "waiting: the promotion begins")
	}
	for state, code := range map[string]int{api.TaskDone: ExitOK, api.TaskFailed: ExitFailed} {
		next := running
		f.handlers[api.WorkList] = func([]byte) (any, error) {
			now := next
			next = records(state)
			return now, nil
		}
		got := run{fake: f}.do("work", "--follow", "--keepers", "10.0.0.1:7001")
		wantWork(t, got, code, "password rotation: done", "key rotation: done", "site promotion of orders: done")
		for _, kind := range []string{"clone of b:1 in", "backup of b:1 in", "rolling restart of", "comparison of", "rewind of", "switch of"} {
			wantWork(t, got, code, kind+" orders: "+state)
		}
	}
}

func TestGroupRestartFollowsTheKeepers(t *testing.T) {
	running := api.RollingRestart{ID: "1", HostGroup: "orders", State: api.TaskRunning, Left: []string{"b", "a"}, Before: time.Unix(0, 0)}
	follow := func(change func(_ *api.RollingRestart, interrupt func())) outcome {
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		record, asked := running, false
		return run{ctx: ctx, fake: &fake{handlers: map[string]handler{api.GroupRestartShow: func([]byte) (any, error) {
			if asked {
				change(&record, cancel)
			}
			asked = true
			return record, nil
		}}}}.do("group", "restart", "orders")
	}
	wantWork(t, follow(func(_ *api.RollingRestart, interrupt func()) { interrupt() }), ExitFailed, "the keepers go on", "--cancel")
	wantWork(t, follow(func(r *api.RollingRestart, _ func()) { r.State, r.Restarted, r.Left = api.TaskDone, r.Left, nil }), ExitOK, "Done. Restarted: b, a.")
	for failure, code := range map[api.Code]int{api.Common: ExitFailed, api.Deadline: ExitFailed, api.TaskRefused: ExitRefused, api.PreflightFailed: ExitRefused} {
		got := follow(func(r *api.RollingRestart, _ func()) { r.State, r.Code = api.TaskFailed, failure })
		wantWork(t, got, code, "Stopped at b.", "--since 1970-01-01T00:00:00Z")
	}
}

type closedTerminal struct{}

func (closedTerminal) Write([]byte) (int, error) { return 0, syscall.EIO }

func TestLocalWorkOutlivesItsTerminal(t *testing.T) {
	for want, failure := range map[string]error{"load: done": nil, "line 7 is wrong (exit code 1)": errors.New("line 7 is wrong"), "load: cancelled": context.Canceled} {
		t.Setenv("TMPDIR", t.TempDir())
		a := app.New(terminal.Streams{Out: closedTerminal{}, Err: closedTerminal{}, LookupEnv: func(string) (string, bool) { return "", false }}, nil, time.Now)
		cmd := hangup.Outlive(a, &cobra.Command{Use: "load", RunE: func(*cobra.Command, []string) error {
			a.Printer.Note("halfway")
			wantWork(t, run{}.do("work"), ExitOK, "load: running", "halfway", fmt.Sprint("kill ", os.Getpid()), "unknown: the keepers' work")
			if _, err := fmt.Fprint(a.Streams.Out, "rows"); err == nil {
				t.Error("data that nobody gets counts as written")
			}
			return errors.Join(failure, a.Printer.Done("dump", "shop", "loaded"))
		}})
		if err := cmd.RunE(cmd, nil); !errors.Is(err, failure) {
			t.Fatal(err)
		}
		wantWork(t, run{}.do("work"), ExitOK, want)
		items, _ := hangup.List(a)
		if output, err := os.ReadFile(items[0].Output); !strings.HasPrefix(string(output), "halfway\ndump shop loaded\n") {
			t.Errorf("%q, %v", output, err)
		}
	}
}
