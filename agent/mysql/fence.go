package mysql

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"time"

	"github.com/zerokeeper/zero/transport/wait"
)

// Bounds of a fence.
const (
	DefaultFenceBound = 2 * time.Second
	MaxFenceBound     = time.Minute
	// stablePause follows two differing readings of the position.
	stablePause = 5 * time.Millisecond
	// ackPause separates two checks for sessions that wait for an acknowledgement.
	ackPause = 2 * time.Millisecond
)

// FenceOptions bounds a planned fence.
type FenceOptions struct {
	// Bound is the fence's timeout. New writes queue while the fence waits for running statements. 0 means
	// DefaultFenceBound.
	Bound time.Duration
	// Ready, if set, is called before read_only changes. Its error fails the fence.
	Ready func(context.Context) error
}

// FenceResult describes a fence. After an error it shows how far the fence got.
type FenceResult struct {
	ReadOnly       bool     `json:"readOnly"`       // read_only=1 is confirmed
	EventScheduler string   `json:"eventScheduler"` // the value before the fence
	Killed         []Killed `json:"killed,omitempty"`
	Binlog         Binlog   `json:"binlog"` // where the server's history ends
	ReadOnlyMS     float64  `json:"readOnlyMs"`
	TotalMS        float64  `json:"totalMs"`
}

// Fence removes write access, reversibly and in bounded time. It stops the scheduler, sets read_only=1 and kills the
// sessions that could still write. Plain readers continue.
//
// ErrFenceTimeout means that a session outlasted the bound; nothing has changed if the result's ReadOnly is false.
// ErrPreparedXA, ErrEventsEnabled and ErrWaitingForAck are refusals, the last possibly after read_only=1. ErrUnknown
// means that even read_only is unknown.
func (s *Server) Fence(ctx context.Context, o FenceOptions) (FenceResult, error) {
	var res FenceResult
	if o.Bound == 0 {
		o.Bound = DefaultFenceBound
	}
	if o.Bound < 0 || o.Bound > MaxFenceBound {
		return res, fmt.Errorf("fence %s: bound %s is not between 0 and %s", s.cfg.Address, o.Bound, MaxFenceBound)
	}
	start := time.Now()
	ctx, cancel := context.WithTimeout(ctx, o.Bound)
	defer cancel()
	end, err := s.begin(ctx, "fence")
	if err != nil {
		return res, err
	}
	defer end()
	err = s.fence(ctx, &res, start, o.Ready)
	res.TotalMS = milliseconds(time.Since(start))
	if err != nil {
		if errors.Is(err, context.DeadlineExceeded) && !errors.Is(err, ErrUnknown) {
			err = fmt.Errorf("%w: %w", ErrFenceTimeout, err)
		}
		s.log.Warn("fence failed", "read_only", res.ReadOnly, "killed", len(res.Killed), "error", err)
		return res, fmt.Errorf("fence %s: %w", s.cfg.Address, err)
	}
	s.log.Info("fenced", "gtid", res.Binlog.GTIDBinlogPos, "killed", len(res.Killed), "ms", res.TotalMS)
	return res, nil
}

func (s *Server) fence(ctx context.Context, res *FenceResult, start time.Time, ready func(context.Context) error) error {
	c, err := s.session(ctx, s.urgent)
	if err != nil {
		return err
	}
	defer c.close()
	w, err := s.beforeFence(ctx, c, res)
	if err == nil && ready != nil {
		err = ready(ctx)
	}
	if err == nil {
		err = s.boundedReadOnly(ctx, c, res)
	}
	if err != nil {
		return errors.Join(err, s.undoScheduler(ctx, res))
	}
	res.ReadOnlyMS = milliseconds(time.Since(start))
	first, err := c.binlog(ctx, RoleMaster)
	if err != nil {
		return err
	}
	if err := s.sweep(ctx, c, w, false, &res.Killed); err != nil {
		return err
	}
	res.Binlog, err = s.stablePosition(ctx, c, first)
	return err
}

// beforeFence runs while clients still write. It checks for refusals, finds the accounts that bypass read_only, and
// stops the scheduler.
func (s *Server) beforeFence(ctx context.Context, c *session, res *FenceResult) (*writers, error) {
	v, err := c.version(ctx)
	if err != nil {
		return nil, err
	}
	if err := v.Supported(); err != nil {
		return nil, err
	}
	if err := c.preparedXA(ctx); err != nil {
		return nil, err
	}
	if err := c.hopelessAck(ctx); err != nil {
		return nil, err
	}
	w, err := c.writers(ctx, v)
	if err != nil {
		return nil, err
	}
	res.EventScheduler, err = s.stopScheduler(ctx, c)
	return w, err
}

// hopelessAck returns ErrWaitingForAck if sessions wait and no semi-sync replica is connected. With a replica
// connected, such a wait is a normal commit.
func (c *session) hopelessAck(ctx context.Context) error {
	st, err := c.settings(ctx, "read semi-sync status", `SHOW GLOBAL STATUS WHERE Variable_name IN
('Rpl_semi_sync_master_clients','Rpl_semi_sync_master_wait_sessions')`)
	if err != nil {
		return err
	}
	if n := st.uint("Rpl_semi_sync_master_wait_sessions"); n > 0 && st.uint("Rpl_semi_sync_master_clients") == 0 {
		return fmt.Errorf("%w: %d sessions, and no replica is connected", ErrWaitingForAck, n)
	}
	return nil
}

// boundedReadOnly sets read_only=1 before ctx's deadline. The server enforces the limit, and cancellation is ignored,
// because an abandoned statement could take effect a second later.
func (s *Server) boundedReadOnly(ctx context.Context, c *session, res *FenceResult) error {
	left := remaining(ctx, s.cfg.StatementTimeout)
	if left <= 0 {
		return fmt.Errorf("set read_only: no time left: %w", context.DeadlineExceeded)
	}
	err := c.execWithin(context.WithoutCancel(ctx), left+s.cfg.StatementTimeout, "set read_only",
		limited(left, "SET GLOBAL read_only=1"))
	dctx, cancel := s.detached(ctx)
	defer cancel()
	if err == nil {
		if res.ReadOnly, err = c.readOnly(dctx); err == nil && !res.ReadOnly {
			err = fmt.Errorf("read_only is 0 after it was set to 1: %w", ErrFencedMeanwhile)
		}
		return err
	}
	// The statement may have taken effect despite the error.
	check, cerr := s.session(dctx, s.urgent)
	if cerr != nil {
		return fmt.Errorf("%w: %w: %w", ErrUnknown, err, cerr)
	}
	defer check.close()
	on, cerr := check.readOnly(dctx)
	if cerr != nil {
		return fmt.Errorf("%w: %w: %w", ErrUnknown, err, cerr)
	}
	res.ReadOnly = on
	if !timedOut(err) {
		return err
	}
	if now, lerr := check.clients(dctx, clientsQuery); lerr == nil {
		if ack := waitingForAck(now); ack != nil {
			return errors.Join(ack, err)
		}
	}
	return fmt.Errorf("%w: a statement or LOCK TABLES could not be waited for: %w", ErrFenceTimeout, err)
}

// stablePosition reads the position until two readings agree (R26), then checks read_only. first was read after
// read_only=1, which waits for commits in flight. The sweep has since removed all writers, so equal readings need no
// pause.
func (s *Server) stablePosition(ctx context.Context, c *session, first Binlog) (Binlog, error) {
	for {
		second, err := c.binlog(ctx, RoleMaster)
		if err != nil {
			return second, err
		}
		if second == first {
			break
		}
		first = second
		if !wait.Sleep(ctx, stablePause) {
			return first, fmt.Errorf("position is not stable at %s: %w", first.GTIDBinlogPos, ctx.Err())
		}
	}
	on, err := c.readOnly(ctx)
	if err == nil && !on {
		err = errors.New("read_only was turned off by somebody else")
	}
	return first, err
}

// remaining returns the time until ctx's deadline, or most if ctx has none.
func remaining(ctx context.Context, most time.Duration) time.Duration {
	if ctx.Err() != nil {
		return 0
	}
	if d, ok := ctx.Deadline(); ok {
		return time.Until(d)
	}
	return most
}

// limited wraps a statement so that the server aborts it after d.
func limited(d time.Duration, statement string) string {
	seconds := strconv.FormatFloat(max(d.Seconds(), 0.001), 'f', 3, 64)
	lockWait := strconv.Itoa(int(d/time.Second) + 1) // a backstop, in whole seconds
	return "SET STATEMENT max_statement_time=" + seconds + ", lock_wait_timeout=" + lockWait + " FOR " + statement
}

func milliseconds(d time.Duration) float64 { return float64(d.Microseconds()) / 1000 }
