package core

import (
	"context"
	"path/filepath"
)

// recoverySearch is how many binary logs EachStart reads, because the health check waits for it.
const recoverySearch = 100

// Crashed reports whether the process before the running one ended without a shutdown. It reads the end of that process's
// last binary log, and says false if that file is gone.
func (o *Roles) Crashed(ctx context.Context) (bool, error) {
	c, err := o.s.Session(ctx, o.s.Work)
	if err != nil {
		return false, err
	}
	defer c.Close()
	logs, err := c.binlogPaths(ctx)
	if err != nil {
		return false, err
	}
	for i := len(logs) - 1; i > 0; i-- {
		if !RotatedInto(logs[i], c.KeyFinder(ctx)) {
			stopped, err := EndsWithStop(logs[i-1], c.KeyFinder(ctx))
			return err == nil && !stopped, err
		}
	}
	return false, nil
}

// LastRecovery returns when the server last began a binary log after a crash, in unix seconds, or 0 if its newest logs show
// no crash. Unlike Crashed, it looks past clean restarts.
func (o *Roles) LastRecovery(ctx context.Context) (recovery int64, _ error) {
	err := EachStart(ctx, o.s, func(started int64, crashed bool, _ []string) bool {
		if crashed {
			recovery = started
		}
		return !crashed
	})
	return recovery, err
}

// EachStart visits the server's starts that its newest binary logs show, the last one first, until visit returns false.
func EachStart(ctx context.Context, s *Server, visit func(started int64, crashed bool, before []string) bool) error {
	c, err := s.Session(ctx, s.Work)
	if err != nil {
		return err
	}
	defer c.Close()
	logs, err := c.binlogPaths(ctx)
	if err != nil {
		return err
	}
	for i := len(logs) - 1; i > max(0, len(logs)-recoverySearch); i-- {
		started, err := serverStartIn(logs[i], c.KeyFinder(ctx))
		if err != nil {
			return err
		}
		if started == 0 {
			continue
		}
		stopped, err := EndsWithStop(logs[i-1], c.KeyFinder(ctx))
		if err != nil || !visit(started, !stopped, logs[:i]) {
			return err
		}
	}
	return nil
}

// binlogPaths lists the server's binary logs, the oldest first.
func (c *Session) binlogPaths(ctx context.Context) (paths []string, _ error) {
	base, err := c.Value(ctx, "read log_bin_basename", "SELECT @@global.log_bin_basename")
	if err != nil {
		return nil, err
	}
	logs, err := c.Query(ctx, "show binary logs", "SHOW BINARY LOGS")
	for _, log := range logs {
		paths = append(paths, filepath.Join(filepath.Dir(base), filepath.Base(log["Log_name"])))
	}
	return paths, err
}
