package optionfiles

import (
	"context"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/zerokeeper/zero/agent/internal/health"
	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/finding"
	"github.com/zerokeeper/zero/transport/wait"
)

const (
	checkEvery   = 15 * time.Second
	checkTimeout = 10 * time.Second
)

// Check reports the option files of a running server.
type Check struct {
	Server  interface{ Status() health.Status }
	Alarms  *health.Alarms
	Log     hclog.Logger
	Program *Program
	Pace    health.Pace

	failing atomic.Bool // the last check had no result
}

// Run checks regularly until ctx ends.
func (c *Check) Run(ctx context.Context) {
	for looked := time.Now(); wait.Tick(ctx, time.Second); {
		if c.Pace.Due(looked, checkEvery) {
			c.look(ctx)
			looked = time.Now()
		}
	}
}

// Now returns a refusal if the next start is known to be unsafe.
func (c *Check) Now(ctx context.Context) error {
	if text := c.look(ctx); text != "" {
		return api.Errorf(api.TaskRefused, "%s", text)
	}
	return nil
}

// look updates the finding and returns its text. Without a result, the last finding stays.
func (c *Check) look(ctx context.Context) (text string) {
	now := c.Server.Status()
	if !now.State.Reachable {
		return ""
	}
	bounded, cancel := context.WithTimeout(ctx, checkTimeout)
	defer cancel()
	next, err := NextStart(bounded, now.PID)
	if refusesFiles(bounded, next.Program, err) {
		text = "my.cnf: the server would not start: " + err.Error()
		c.Alarms.SetWarning(finding.OptionFilesUnsafe, text)
		return text
	}
	if err == nil {
		var wrong []string
		wrong, err = c.fatal(bounded, next, now.State.Flavor) // without the program's word, the other checks still count
		wrong = slices.Concat(wrong, judge(next.Options, now.State.Parsed), unreachable(next.Options, now.State.Address))
		if len(wrong) > 0 {
			text = "my.cnf: at its next start, the server would " + strings.Join(wrong, ", and ")
		}
		c.Alarms.SetWarning(finding.OptionFilesUnsafe, text)
	}
	if failed := err != nil; !c.failing.Swap(failed) && failed && ctx.Err() == nil {
		c.Log.Warn("the server's option files cannot be checked", "error", err)
	}
	return text
}

// fatal says on which options a start would fail.
func (c *Check) fatal(ctx context.Context, next Start, flavor mysql.Flavor) ([]string, error) {
	plain, err := c.Program.Read(ctx, next.Program, nil)
	if wrong := misspelt(next.Options, plain.names, flavor); err != nil || len(wrong) > 0 {
		return wrong, err
	}
	refusal, err := c.Program.refusal(ctx, next.Program, flavor, next.Options)
	if refusal == "" {
		return nil, err
	}
	return []string{"fail (" + refusal + ")"}, nil
}
