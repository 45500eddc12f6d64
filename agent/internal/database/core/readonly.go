package core

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/zerokeeper/zero/transport/wait"
)

// Fence removes write access, reversibly and in bounded time. It stops the scheduler, makes the server read-only and kills the
// sessions that could still write. Plain readers continue.
//
// ErrFenceTimeout means that a session outlasted the bound; nothing has changed if the result's ReadOnly is false.
// ErrPreparedXA, ErrEventsEnabled and ErrWaitingForAck are refusals, the last possibly after read_only=1. ErrUnknown
// means that even read_only is unknown.
func (o *Roles) Fence(ctx context.Context, options FenceOptions) (FenceResult, error) {
	var res FenceResult
	if options.Bound == 0 {
		options.Bound = DefaultFenceBound
	}
	if options.Bound < 0 || options.Bound > MaxFenceBound {
		return res, fmt.Errorf("fence %s: bound %s is not between 0 and %s", o.s.Cfg.Address, options.Bound, MaxFenceBound)
	}
	start := time.Now()
	ctx, cancel := context.WithTimeout(ctx, options.Bound)
	defer cancel()
	end, err := o.s.Begin(ctx, "fence")
	if err != nil {
		return res, err
	}
	defer end()
	err = o.fence(ctx, &res, start, options)
	res.TotalMS = Milliseconds(time.Since(start))
	if err != nil {
		if errors.Is(err, context.DeadlineExceeded) && !errors.Is(err, ErrUnknown) && !errors.Is(err, ErrFenceTimeout) {
			err = fmt.Errorf("%w: %w", ErrFenceTimeout, err)
		}
		o.s.Log.Warn("fence failed", "read_only", res.ReadOnly, "killed", len(res.Killed), "error", err)
		return res, fmt.Errorf("fence %s: %w", o.s.Cfg.Address, err)
	}
	o.s.Log.Info("fenced", "gtid", res.Binlog.GTIDBinlogPos, "killed", len(res.Killed), "ms", res.TotalMS)
	return res, nil
}

func (o *Roles) fence(ctx context.Context, res *FenceResult, start time.Time, options FenceOptions) error {
	c, err := o.s.Session(ctx, o.s.Urgent)
	if err != nil {
		return err
	}
	defer c.Close()
	if err := o.fenceChannel(ctx, c, options, res); err != nil {
		return err
	}
	sweep, err := o.steps.BeforeFence(ctx, c, res)
	if err == nil && options.Ready != nil {
		err = options.Ready(ctx)
	}
	if err == nil {
		err = o.BoundedReadOnly(ctx, c, res)
	}
	if err != nil {
		return errors.Join(err, o.undoScheduler(ctx, res))
	}
	res.ReadOnlyMS = Milliseconds(time.Since(start))
	first, err := o.binlog(ctx, c, RoleMaster)
	if err != nil {
		return err
	}
	if err := sweep(); err != nil {
		return err
	}
	res.Binlog, err = o.StablePosition(ctx, c, first)
	return err
}

// HopelessAck returns ErrWaitingForAck if sessions wait and no semi-sync replica is connected. With a replica
// connected, such a wait is a normal commit.
func (o *Roles) HopelessAck(ctx context.Context, c *Session) error {
	st, err := o.steps.Status(ctx, c, "read semi-sync status", StatusClients, StatusWaitSessions)
	if err != nil {
		return err
	}
	if n := st.Uint(StatusWaitSessions); n > 0 && st.Uint(StatusClients) == 0 {
		return fmt.Errorf("%w: %d sessions, and no replica is connected", ErrWaitingForAck, n)
	}
	return nil
}

// BoundedReadOnly fences before ctx's deadline. Cancellation is ignored,
// because an abandoned statement could take effect a second later.
func (o *Roles) BoundedReadOnly(ctx context.Context, c *Session, res *FenceResult) error {
	left := Remaining(ctx, o.s.Cfg.StatementTimeout)
	if left <= 0 {
		return fmt.Errorf("set read_only: no time left: %w", context.DeadlineExceeded)
	}
	err := o.steps.ExecBounded(ctx, c, left, "set read_only", o.sql.Fence)
	dctx, cancel := o.s.Detached(ctx)
	defer cancel()
	if err == nil {
		if res.ReadOnly, err = o.steps.Fenced(dctx, c); err == nil && !res.ReadOnly {
			err = fmt.Errorf("read_only is 0 after it was set to 1: %w", ErrFencedMeanwhile)
		}
		return err
	}
	// The statement may have taken effect despite the error.
	check, cerr := o.s.Session(dctx, o.s.Urgent)
	if cerr != nil {
		return fmt.Errorf("%w: %w: %w", ErrUnknown, err, cerr)
	}
	defer check.Close()
	on, cerr := o.steps.Fenced(dctx, check)
	if cerr != nil {
		return fmt.Errorf("%w: %w: %w", ErrUnknown, err, cerr)
	}
	res.ReadOnly = on
	if !TimedOut(err) {
		return err
	}
	if now, lerr := check.Clients(dctx, ClientsQuery); lerr == nil {
		if ack := WaitingForAck(now); ack != nil {
			return errors.Join(ack, err)
		}
	}
	return fmt.Errorf("%w: a statement or LOCK TABLES could not be waited for: %w", ErrFenceTimeout, err)
}

// StablePosition reads the position until two readings agree (R26), then checks read_only. first was read after
// read_only=1, which waits for commits in flight. The sweep has since removed all writers, so equal readings need no
// pause.
func (o *Roles) StablePosition(ctx context.Context, c *Session, first Binlog) (Binlog, error) {
	for {
		second, err := o.binlog(ctx, c, RoleMaster)
		if err != nil {
			return second, err
		}
		if second == first {
			break
		}
		first = second
		if !wait.Sleep(ctx, StablePause) {
			return first, fmt.Errorf("position is not stable at %s: %w", first.GTIDBinlogPos, ctx.Err())
		}
	}
	on, err := o.steps.Fenced(ctx, c)
	if err == nil && !on {
		err = errors.New("read_only was turned off by somebody else")
	}
	return first, err
}

// SetReadOnly removes write access at the end of a lease, limited only by ctx. New writes stay queued while it waits
// for running statements. It waits for no other operation and kills no session. A concurrent Promote yields.
//
// After ErrUnknown the statement may still take effect within about a second. After ErrUnsupported nothing was sent.
func (o *Roles) SetReadOnly(ctx context.Context) error {
	o.s.Fences.Add(1)
	start := time.Now()
	c, err := o.s.Session(ctx, o.s.Last)
	if err != nil {
		return fmt.Errorf("set read-only: %w", err)
	}
	defer c.Close()
	if err := o.s.Unsupported(); err != nil {
		return fmt.Errorf("set %s read-only: %w", o.s.Cfg.Address, err)
	}
	if err := o.execFence(ctx, c); ErrNumber(err) == numUnknownVariable { // a caller must not kill such a server
		return fmt.Errorf("set %s read-only: %w: it is not what its version says: %w", o.s.Cfg.Address, ErrUnsupported, err)
	} else if err != nil {
		return fmt.Errorf("set %s read-only: %w", o.s.Cfg.Address, ExecError("set read_only", err))
	}
	on, err := o.steps.Fenced(ctx, c)
	if err != nil {
		return fmt.Errorf("set %s read-only: %w: %w", o.s.Cfg.Address, ErrUnknown, err)
	}
	if !on {
		return fmt.Errorf("set %s read-only: somebody else turned it off", o.s.Cfg.Address)
	}
	o.interruptChannel(ctx)
	o.s.Log.Info("read-only", "ms", Milliseconds(time.Since(start)))
	return nil
}

// startScheduler turns the scheduler on under ManageEvents. The server must be writable first, because events fail on a
// read-only server. A scheduler that a person has turned off stays off.
func (o *Roles) startScheduler(ctx context.Context, c *Session) error {
	m := &o.s.Stops
	if left := m.noted(); !o.s.Cfg.ManageEvents || left.Scheduler || left.SchedulerStopped {
		return nil
	}
	now, err := c.Value(ctx, "read event_scheduler", "SELECT @@global.event_scheduler")
	if err != nil || now != "OFF" {
		return err // ON already, or DISABLED at start, which cannot be changed
	}
	start := func() error { return c.Exec(ctx, "start event scheduler", "SET GLOBAL event_scheduler=ON") }
	return m.send(func() {}, start, func() { m.left.Scheduler = true })
}

// undoScheduler starts the scheduler again after a fence that changed nothing else.
func (o *Roles) undoScheduler(ctx context.Context, res *FenceResult) error {
	if res.ReadOnly || !o.s.Cfg.ManageEvents || res.EventScheduler != "ON" {
		return nil
	}
	dctx, cancel := o.s.Detached(ctx)
	defer cancel()
	c, err := o.s.Session(dctx, o.s.Urgent)
	if err != nil {
		return err
	}
	defer c.Close()
	return o.startScheduler(dctx, c)
}

// StopScheduler turns the event scheduler off under ManageEvents, and returns the previous value.
func (o *Roles) StopScheduler(ctx context.Context, c *Session) (string, error) {
	was, err := c.Value(ctx, "read event_scheduler", "SELECT @@global.event_scheduler")
	if err != nil || was != "ON" || !o.s.Cfg.ManageEvents {
		return was, err
	}
	m := &o.s.Stops
	stop := func() error { return c.Exec(ctx, "stop event scheduler", "SET GLOBAL event_scheduler=OFF") }
	return was, m.send(func() { m.left.Scheduler = false }, stop, func() {})
}
