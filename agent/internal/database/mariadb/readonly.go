package mariadb

import (
	"context"
	"fmt"
	"strings"

	"github.com/zerokeeper/zero/agent/internal/database/core"
)

// stopScheduler turns the event scheduler off and returns the previous value. Without ManageEvents it refuses a server
// whose events could run.
func (s *Server) stopScheduler(ctx context.Context, c *session) (string, error) {
	was, err := s.StopScheduler(ctx, c.Session)
	if err != nil || was != "ON" || s.Cfg.ManageEvents {
		return was, err
	}
	return was, c.refuseEvents(ctx)
}

// refuseEvents returns ErrEventsEnabled if an event is enabled.
func (c *session) refuseEvents(ctx context.Context) error {
	events, err := c.enabledEvents(ctx)
	if err == nil && len(events) > 0 {
		err = fmt.Errorf("%w: %s: disable them, or let the agent manage events", core.ErrEventsEnabled, core.Clip(strings.Join(events, ", ")))
	}
	return err
}
