package mysql

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"
)

// SetReadOnly removes write access at the end of a lease, limited only by ctx. New writes stay queued while it waits
// for running statements. It waits for no other operation and kills no session. A concurrent Promote yields.
//
// After ErrUnknown the statement may still take effect within about a second. After ErrUnsupported nothing was sent.
func (s *Server) SetReadOnly(ctx context.Context) error {
	s.fences.Add(1)
	start := time.Now()
	c, err := s.session(ctx, s.last)
	if err != nil {
		return fmt.Errorf("set read-only: %w", err)
	}
	defer c.close()
	if err := s.unsupported(); err != nil {
		return fmt.Errorf("set %s read-only: %w", s.cfg.Address, err)
	}
	if _, err := c.conn.ExecContext(ctx, "SET GLOBAL read_only=1"); err != nil {
		return fmt.Errorf("set %s read-only: %w", s.cfg.Address, execError("set read_only", err))
	}
	on, err := c.readOnly(ctx)
	if err != nil {
		return fmt.Errorf("set %s read-only: %w: %w", s.cfg.Address, ErrUnknown, err)
	}
	if !on {
		return fmt.Errorf("set %s read-only: somebody else turned it off", s.cfg.Address)
	}
	s.log.Info("read-only", "ms", milliseconds(time.Since(start)))
	return nil
}

// Permit is a lease that allows a server to be writable (R14).
type Permit interface {
	// Await waits until the permit holds. It fails if the permit is refused or ctx ends.
	Await(ctx context.Context) error
	// Holds returns nil if the permit holds now, otherwise the reason. It never waits.
	Holds() error
}

// makeWritable sets read_only=0 if may permits. The server ends up read-only if SetReadOnly was called since fences was
// read.
func (s *Server) makeWritable(ctx context.Context, c *session, may Permit, fences uint64) error {
	if err := may.Await(ctx); err != nil {
		return err
	}
	if s.fences.Load() != fences {
		return ErrFencedMeanwhile
	}
	s.swept.Store(false)
	if err := c.exec(ctx, "clear read_only", "SET GLOBAL read_only=0"); err != nil {
		return err
	}
	// R14: check the lease again. The lease may have ended during a slow statement, and its end triggers no second fence.
	if err := may.Holds(); err != nil || s.fences.Load() != fences {
		dctx, cancel := s.detached(ctx)
		defer cancel()
		return errors.Join(ErrFencedMeanwhile, err, c.exec(dctx, "set read_only again", "SET GLOBAL read_only=1"))
	}
	on, err := c.readOnly(ctx)
	if err != nil {
		return fmt.Errorf("%w: %w", ErrUnknown, err)
	}
	if on {
		return fmt.Errorf("read_only is 1 after it was cleared: %w", ErrFencedMeanwhile)
	}
	return nil
}

// stopScheduler turns the event scheduler off and returns the previous value. Without ManageEvents it refuses a server
// whose events could run.
func (s *Server) stopScheduler(ctx context.Context, c *session) (string, error) {
	was, err := c.value(ctx, "read event_scheduler", "SELECT @@global.event_scheduler")
	if err != nil {
		return "", err
	}
	if was != "ON" {
		return was, nil
	}
	if s.cfg.ManageEvents {
		return was, c.exec(ctx, "stop event scheduler", "SET GLOBAL event_scheduler=OFF")
	}
	return was, c.refuseEvents(ctx)
}

// refuseEvents returns ErrEventsEnabled if an event is enabled.
func (c *session) refuseEvents(ctx context.Context) error {
	events, err := c.enabledEvents(ctx)
	if err == nil && len(events) > 0 {
		err = fmt.Errorf("%w: %s: disable them, or let the agent manage events", ErrEventsEnabled, clip(strings.Join(events, ", ")))
	}
	return err
}

// startScheduler turns the scheduler on under ManageEvents. The server must be writable first, because events fail on a
// read-only server.
func (s *Server) startScheduler(ctx context.Context, c *session) error {
	if !s.cfg.ManageEvents {
		return nil
	}
	now, err := c.value(ctx, "read event_scheduler", "SELECT @@global.event_scheduler")
	if err != nil || now != "OFF" {
		return err // ON already, or DISABLED at start, which cannot be changed
	}
	return c.exec(ctx, "start event scheduler", "SET GLOBAL event_scheduler=ON")
}

// undoScheduler starts the scheduler again after a fence that changed nothing else.
func (s *Server) undoScheduler(ctx context.Context, res *FenceResult) error {
	if res.ReadOnly || !s.cfg.ManageEvents || res.EventScheduler != "ON" {
		return nil
	}
	dctx, cancel := s.detached(ctx)
	defer cancel()
	c, err := s.session(dctx, s.urgent)
	if err != nil {
		return err
	}
	defer c.close()
	return s.startScheduler(dctx, c)
}
