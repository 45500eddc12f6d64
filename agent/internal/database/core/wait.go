package core

import (
	"context"
	"fmt"
	"time"

	"github.com/zerokeeper/zero/transport/gtid"
)

// WaitPosition waits until the server has applied a position of its source. It returns a
// *PositionTimeoutError after timeout, and a *ReplicationError as soon as the SQL thread fails.
func (o *Roles) WaitPosition(ctx context.Context, position string, timeout time.Duration) error {
	want, err := o.steps.ParsePosition(position)
	if err != nil {
		return fmt.Errorf("wait for position: %w", err)
	}
	c, err := o.s.WorkSession(ctx)
	if err != nil {
		return fmt.Errorf("wait for position: %w", err)
	}
	defer c.Close()
	defer o.endBlockingReports(ctx)()
	if err := o.AwaitPosition(ctx, c, want, timeout); err != nil {
		return fmt.Errorf("wait for position at %s: %w", o.s.Cfg.Address, err)
	}
	return nil
}

// AwaitPosition is WaitPosition within another operation.
func (o *Roles) AwaitPosition(ctx context.Context, c *Session, want gtid.Set, timeout time.Duration) error {
	start := time.Now()
	before, measured := uint64(0), false
	for {
		slice := min(WaitSlice, max(timeout-time.Since(start), 0))
		reached, err := o.steps.Await(ctx, c, want, slice)
		if err != nil {
			return err
		}
		r, _, err := c.Replication(ctx)
		if err != nil {
			return err
		}
		if reached {
			return o.steps.Reached(ctx, c, r)
		}
		if r != nil && r.SQLErrno != 0 && !r.Applying() {
			return &ReplicationError{Thread: "sql", Errno: r.SQLErrno, Text: r.SQLError}
		}
		if waited := time.Since(start); waited >= timeout {
			have, err := o.steps.Applied(ctx, c)
			if err != nil {
				return err
			}
			after, err := o.effort(ctx, c)
			late := &PositionTimeoutError{Want: want.String(), Have: have, Behind: r.Behind(), Waited: waited, Working: measured && err == nil && after > before}
			if !late.Working {
				late.Lock = o.lockInTheWay(ctx, c)
			}
			return late
		}
		if !measured {
			before, err = o.effort(ctx, c)
			measured = err == nil
		}
	}
}

// effort returns a counter that rises while the applier works, even inside a long transaction that moves no position.
// The counter is the applier's processor time, or the changed rows if the process is not visible.
func (o *Roles) effort(ctx context.Context, c *Session) (uint64, error) {
	p, err := o.s.Attach(ctx, "")
	if err != nil {
		return c.rowsChanged(ctx)
	}
	threads, err := c.Query(ctx, "look for the threads that apply", o.sql.Appliers)
	if err != nil {
		return 0, err
	}
	var sum uint64
	for _, t := range threads {
		ticks, err := ProcessorTime(fmt.Sprintf("/proc/%d/task/%s/stat", p.PID, t["TID"]))
		if err != nil { // thread ids differ in another PID namespace
			return c.rowsChanged(ctx)
		}
		sum += ticks
	}
	return sum, nil
}

// rowsChanged counts the rows changed by all sessions.
func (c *Session) rowsChanged(ctx context.Context) (uint64, error) {
	all, err := c.Settings(ctx, "read the rows changed", "SHOW GLOBAL STATUS WHERE Variable_name IN ('Handler_write','Handler_update','Handler_delete')")
	if err != nil {
		return 0, err
	}
	var sum uint64
	for name := range all {
		sum += all.Uint(name)
	}
	return sum, nil
}
