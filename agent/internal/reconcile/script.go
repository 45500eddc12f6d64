package reconcile

import (
	"context"
	"time"

	"github.com/zerokeeper/zero/agent/internal/health"
	"github.com/zerokeeper/zero/transport/wait"
)

const scriptPoll = 20 * time.Millisecond

// awaitScript lets the SQL of zeroagent init finish on a MySQL replica, where a fence would make it fail halfway. read_only stays
// on meanwhile. The result says whether the script has restored the fence. An order waits for no script.
func (l *Loop) awaitScript(ctx context.Context) (fenced bool) {
	ctx, cancel := context.WithTimeout(ctx, health.ScriptPatience)
	defer cancel()
	for s := l.Server.State(); s.Scripted && wait.Sleep(ctx, scriptPoll); {
		var err error
		if s, err = l.Server.Probe(ctx); err != nil { // the fence meets the same error
			return false
		}
		fenced = s.ReadOnly
	}
	return fenced
}
