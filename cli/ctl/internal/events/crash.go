package events

import (
	"context"
	"slices"
	"strings"

	"github.com/zerokeeper/zero/cli/ctl/internal/connection"
	"github.com/zerokeeper/zero/cli/ctl/internal/text"
	"github.com/zerokeeper/zero/cli/internal/phrase"
	"github.com/zerokeeper/zero/transport/api"
)

// crashLines is how many lines of the error log stand below a crash.
const crashLines = 8

// crashLogs has what the agents have answered for one page, by server.
type crashLogs map[string]*crashAnswer

type crashAnswer struct {
	api.ErrorLogAnswer
	err error
}

// showCrashLog prints the end of the error log for an operator. The event lacks it, so the server's agent is asked.
func (e *eventReader) showCrashLog(ctx context.Context, t *text.Writer, event api.Event, asked crashLogs) {
	if id, proved := e.Conn.Network().Trust.Identity(); proved && id.Role != api.RoleOperator {
		return
	}
	answer := asked[event.From]
	if answer == nil {
		ctx, cancel := context.WithTimeout(ctx, 2*connection.NodeTimeout)
		defer cancel()
		answer = new(crashAnswer)
		answer.err = e.Conn.Read(ctx, api.ServerErrorLog, api.AgentRef{Address: event.From}, &answer.ErrorLogAnswer)
		asked[event.From] = answer
	}
	i := slices.IndexFunc(answer.Crashes, func(c api.Crash) bool { return c.Time.Equal(event.Time) })
	switch {
	case answer.err != nil:
		t.Marked(text.Weak, "    the agent did not give the error log: %v", answer.err)
	case i < 0:
		t.Marked(text.Weak, "    the agent no longer has the error log of this crash")
	case answer.Crashes[i].Log.Problem != "":
		t.Marked(text.Weak, "    the error log could not be read: %s", answer.Crashes[i].Log.Problem)
	default:
		lines := phrase.UpToFatalSignal(strings.Split(strings.TrimSpace(answer.Crashes[i].Log.Text), "\n"))
		for _, line := range lines[max(len(lines)-crashLines, 0):] {
			t.Raw("    | " + line + "\n")
		}
		t.Marked(text.Weak, "    more: zeroctl agent log %s --crash %d", event.From, i+1)
	}
}
