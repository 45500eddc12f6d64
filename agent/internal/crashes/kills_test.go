package crashes

import (
	"context"
	"errors"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/wait"
)

func TestOwnKillIsNoCrash(t *testing.T) {
	const own = "killed SIGKILL, by zero: it hangs"
	for steps, want := range map[string]string{
		"kill; SIGKILL":                own,
		"kill with a quick parent":     own,
		"slow kill; SIGKILL":           own,
		"SIGKILL, by zero: it hangs":   own,
		"kill; kill; SIGKILL; SIGKILL": own + "; SIGKILL",
		"SIGKILL; kill; SIGKILL":       "SIGKILL; " + own,
		"refused kill; SIGKILL":        "SIGKILL",
		"kill; an hour; SIGKILL":       "SIGKILL",
		"kill; SIGSEGV; SIGKILL":       "SIGSEGV; SIGKILL",
		"kill; SIGKILL, out of memory": "SIGKILL, out of memory",

		"SIGSEGV; kill; SIGKILL" + strings.Repeat("; SIGKILL", kept): "SIGSEGV" + strings.Repeat("; SIGKILL", kept-1),
	} {
		simnet.Bubble(t, func(t *testing.T) {
			ctx, dir := t.Context(), Dir(t.TempDir())
			var events []string
			w := &Watcher{Dir: dir, Report: func(_ context.Context, list []api.Event) error {
				events = append(events, strings.TrimSpace(list[0].Outcome+" "+list[0].Detail))
				return nil
			}}
			kill := Kill{Dir: dir, Why: "it hangs", Patience: time.Second, Log: hclog.NewNullLogger()}
			for step := range strings.SplitSeq(steps, "; ") {
				switch step {
				case "kill", "slow kill", "refused kill":
					outcome := map[string]error{"slow kill": context.DeadlineExceeded, "refused kill": os.ErrPermission}[step]
					if err := kill.Do(func() error { return outcome }); !errors.Is(err, outcome) {
						t.Errorf("%s: %v", step, err)
					}
				case "kill with a quick parent":
					must(t, kill.Do(func() error { return errors.Join(dir.Record(ctx, "", "SIGKILL"), w.report(ctx)) }))
				case "an hour":
					wait.Sleep(ctx, time.Hour)
				default:
					must(t, dir.Record(ctx, "", step))
				}
				wait.Sleep(ctx, lateNote)
			}
			must(t, w.report(ctx))
			if got := strings.Join(events, "; "); got != want {
				t.Errorf("%s: reported %q, want %q", steps, got, want)
			}
		})
	}
}
