package main

import (
	"fmt"

	"github.com/zerokeeper/zero/agent/logs"
	"github.com/zerokeeper/zero/cli/daemon/settings"
)

const maxKeptLogs = 1000

type rotateOptions struct {
	size settings.Size
	keep int
}

func (r *rotateOptions) flags() []settings.Flag {
	r.keep = 5
	return []settings.Flag{
		{Name: "rotate-logs-size", Value: &r.size, Usage: "rotate the server's slow log and error log at this size, such as 100MiB; 0: never"},
		{Name: "rotate-logs-keep", Value: &r.keep, Usage: "old files to keep per rotated log"},
	}
}

func (r *rotateOptions) validate() error {
	if r.keep < 1 || r.keep > maxKeptLogs {
		return fmt.Errorf("--rotate-logs-keep %d: want 1 to %d", r.keep, maxKeptLogs)
	}
	return nil
}

func (h *host) openRotation(r rotateOptions) {
	if r.size == 0 {
		return
	}
	h.loops = append(h.loops, logs.New(logs.Config{
		Server: h.db, Size: int64(r.size), Keep: r.keep, Paused: func() bool { return h.agent.View().Cloning || h.agent.Switching() },
		Logger: h.Log.Named("logs"), Registry: h.Registry,
	}).Run)
}
