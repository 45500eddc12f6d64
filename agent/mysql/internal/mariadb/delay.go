package mariadb

import (
	"context"
	"strconv"
)

// SetDelay sets the MASTER_DELAY of a server whose replication is stopped, or not set up yet. Follow keeps the delay.
// The statement deletes the relay log.
func (s *Server) SetDelay(ctx context.Context, seconds int64) error {
	return s.change(ctx, "setting the delay", func(c *session) error {
		return c.Exec(ctx, "set the delay", "CHANGE MASTER TO MASTER_DELAY="+strconv.FormatInt(seconds, 10))
	})
}
