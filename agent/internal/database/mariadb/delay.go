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

// delayOption returns the end of a CHANGE MASTER that restores a lifted delay, or "".
func (c *session) delayOption(ctx context.Context) (string, error) {
	seconds, err := c.local.Lifts.OwedDelay(ctx, c.Session)
	if seconds == 0 {
		return "", err
	}
	return ", MASTER_DELAY=" + strconv.FormatInt(seconds, 10), nil
}
