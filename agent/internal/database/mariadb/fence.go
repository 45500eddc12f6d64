package mariadb

import (
	"context"
	"strconv"
	"time"

	"github.com/zerokeeper/zero/agent/internal/database/core"
)

// beforeFence runs while clients still write. It checks for refusals, finds the accounts that bypass read_only, and
// stops the scheduler.
func (s *Server) beforeFence(ctx context.Context, c *session, res *core.FenceResult) (*writers, error) {
	v, err := c.Version(ctx)
	if err != nil {
		return nil, err
	}
	if err := v.Supported(); err != nil {
		return nil, err
	}
	if err := c.PreparedXA(ctx); err != nil {
		return nil, err
	}
	if err := s.HopelessAck(ctx, c.Session); err != nil {
		return nil, err
	}
	w, err := c.writers(ctx, v)
	if err != nil {
		return nil, err
	}
	res.EventScheduler, err = s.stopScheduler(ctx, c)
	return w, err
}

// limited wraps a statement so that the server aborts it after d.
func limited(d time.Duration, statement string) string {
	seconds := strconv.FormatFloat(max(d.Seconds(), 0.001), 'f', 3, 64)
	lockWait := strconv.Itoa(int(d/time.Second) + 1) // a backstop, in whole seconds
	return "SET STATEMENT max_statement_time=" + seconds + ", lock_wait_timeout=" + lockWait + " FOR " + statement
}
