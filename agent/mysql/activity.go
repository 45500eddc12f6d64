package mysql

import (
	"context"
	"fmt"
	"time"
)

// clockTick is the unit of processor time in /proc.
const clockTick = 10 * time.Millisecond

// Activity holds counters of a server's work since its start.
type Activity struct {
	At        time.Time
	Processor time.Duration
	Redo      int64 // bytes
}

// Activity reads the counters. It fails if the server's process is not visible.
func (s *Server) Activity(ctx context.Context) (Activity, error) {
	c, err := s.session(ctx, s.work)
	if err != nil {
		return Activity{}, err
	}
	defer c.close()
	v, err := c.settings(ctx, "read the redo log's position", "SHOW GLOBAL STATUS LIKE 'Innodb_lsn_current'")
	if err != nil {
		return Activity{}, err
	}
	p, err := s.Attach(ctx, "")
	if err != nil {
		return Activity{}, err
	}
	ticks, err := processorTime(fmt.Sprintf("/proc/%d/stat", p.PID))
	return Activity{time.Now(), time.Duration(ticks) * clockTick, int64(v.uint("Innodb_lsn_current"))}, err
}
