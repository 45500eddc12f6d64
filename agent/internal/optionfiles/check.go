package optionfiles

import (
	"context"
	"errors"
	"os/exec"
	"strings"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/zerokeeper/zero/agent/internal/health"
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
	Server interface{ Status() health.Status }
	Alarms *health.Alarms
	Log    hclog.Logger

	failing atomic.Bool // the last check had no result
}

// Run checks regularly until ctx ends.
func (c *Check) Run(ctx context.Context) {
	for wait.Sleep(ctx, checkEvery) {
		c.look(ctx)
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
	options, err := nextStart(bounded, now.PID)
	if exit, ended := errors.AsType[*exec.ExitError](err); ended && exit.ExitCode() == 1 {
		text = "my.cnf: the server would not start: " + err.Error()
	} else if err != nil {
		if ctx.Err() == nil && !c.failing.Swap(true) {
			c.Log.Warn("the server's option files cannot be checked", "error", err)
		}
		return ""
	} else if wrong := judge(options, now.State.Flavor); len(wrong) > 0 {
		text = "my.cnf: at its next start, the server would " + strings.Join(wrong, ", and ")
	}
	c.failing.Store(false)
	c.Alarms.SetWarning(finding.OptionFilesUnsafe, text)
	return text
}
