package core

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/zerokeeper/zero/transport/wait"
)

// Promote makes the server the primary, if may permits (R14). It ends replication, turns the semi-sync source on, sets
// read_only=0 and starts the scheduler. Promote also undoes a Fence.
//
// An unapplied relay log causes a *RelayNotDrainedError and leaves the IO thread stopped. A concurrent SetReadOnly
// causes ErrFencedMeanwhile.
//
// Promote returns once the server is writable. The old source is dropped in the background, before any other change or
// Close.
func (o *Roles) Promote(ctx context.Context, may Permit) (Promoted, error) {
	return o.promoteTo(ctx, may, o.beginWriting)
}

// lastStep ends a promotion. fences is the count of Server.Fences at the promotion's start.
type lastStep func(ctx context.Context, c *Session, may Permit, fences uint64) error

func (o *Roles) beginWriting(ctx context.Context, c *Session, may Permit, fences uint64) error {
	if o.endFollowing() {
		if err := o.dropChannel(ctx, c, o.HopelessAck); err != nil {
			return err
		}
	}
	if err := o.s.MakeWritable(ctx, c, may, fences, o.sql.Fence); err != nil {
		return err
	}
	return o.startScheduler(ctx, c)
}

func (o *Roles) promoteTo(ctx context.Context, may Permit, last lastStep) (Promoted, error) {
	p, replicated, err := o.promote(ctx, may, last)
	if err != nil {
		o.s.Log.Warn("promotion failed", "error", err)
		return p, err
	}
	if !p.Already {
		o.s.Log.Info("promoted", "gtid", p.GTIDBinlogPos, "ms", p.TotalMS, "replicated", replicated)
	}
	return p, nil
}

// promote also reports whether the server had a source, which forget then drops.
func (o *Roles) promote(ctx context.Context, may Permit, last lastStep) (p Promoted, replicated bool, err error) {
	start := time.Now()
	fences := o.s.Fences.Load()
	end, err := o.s.Begin(ctx, "promotion")
	if err != nil {
		return p, false, err
	}
	defer func() {
		if !replicated || err != nil {
			end()
			return
		}
		o.s.forgetting.Store(true)
		o.s.Behind.Go(func() {
			defer end()
			defer o.s.forgetting.Store(false)
			o.forget(context.WithoutCancel(ctx))
		})
	}()
	c, err := o.s.WorkSession(ctx)
	if err == nil {
		replicated, err = o.open(ctx, c, may, fences, last, &p)
		c.Close()
	}
	if err != nil {
		err = fmt.Errorf("promotion of %s: %w", o.s.Cfg.Address, err)
	}
	p.TotalMS = Milliseconds(time.Since(start))
	return p, replicated, err
}

// open is Promote up to the moment at which the server is writable.
func (o *Roles) open(ctx context.Context, c *Session, may Permit, fences uint64, last lastStep, p *Promoted) (replicated bool, err error) {
	was, err := c.ReadOnly(ctx)
	if err != nil {
		return false, err
	}
	r, err := c.SingleSource(ctx)
	if err != nil {
		return false, err
	}
	replicated = r != nil
	switch {
	case replicated && o.s.follows(o.s.standingBy) && !r.ReceiverRuns() && r.Applying():
		// The applier has nothing left to apply, and forget stops it.
	case replicated:
		if err = o.endReceivingDrained(ctx, c); err == nil {
			err = o.steps.StopDrained(ctx, c)
		}
	case was:
		err = o.steps.BeforeReopening(ctx, c)
	}
	if err != nil {
		return replicated, err
	}
	if o.s.Cfg.SemiSync {
		if err := o.steps.SetSource(ctx, c, "turn semi-sync source on", true); err != nil {
			return replicated, err
		}
	}
	if p.GTIDBinlogPos, err = o.steps.Logged(ctx, c); err != nil {
		return replicated, err
	}
	if replicated || o.s.channel.absent.Load() { // the rotation would wait behind the channel's commits
		if err := o.rotate(ctx, c, RotateNow); err != nil {
			o.s.Log.Warn("no new binary log file was begun: replicas may take long to connect", "error", err)
		}
	}
	if err := last(ctx, c, may, fences); err != nil {
		return replicated, err
	}
	p.Already = !replicated && !was
	return replicated, nil
}

// StandBy runs Promote's first step early: it stops the IO thread. Call it for a candidate that has all of a fenced
// primary. An unapplied relay log causes a *RelayNotDrainedError. Resume and Follow undo StandBy.
func (o *Roles) StandBy(ctx context.Context) error {
	return o.s.Change(ctx, "stand-by", func(c *Session) error {
		err := o.endReceivingDrained(ctx, c)
		if err == nil {
			o.s.standingBy = o.s.operations
		}
		return err
	})
}

// endReceivingDrained stops the IO thread, and refuses an unapplied relay log. Only the agent starts replication
// (skip_slave_start), and never on a primary.
func (o *Roles) endReceivingDrained(ctx context.Context, c *Session) error {
	if err := o.EndReceiving(ctx, c); err != nil {
		return err
	}
	rec, err := o.steps.Received(ctx, c)
	if err != nil {
		return err
	}
	drained, err := rec.Drained()
	if err != nil {
		return err
	}
	if !drained {
		return &RelayNotDrainedError{Received: rec.GTID, Applied: rec.Applied}
	}
	return nil
}

// forgetPause lets the held writes commit before forget competes with them for the disk and the processors.
const forgetPause = 40 * time.Millisecond

// forget drops a new primary's source, which syncs several files, and kills stale dump threads. A source left by a
// failure or an agent crash is harmless: it sends nothing, and the next Promote drops it.
func (o *Roles) forget(ctx context.Context) {
	wait.Sleep(o.s.life, forgetPause)
	o.s.Lifts.ForgetDelay()
	ctx, cancel := context.WithTimeout(ctx, o.s.Cfg.StatementTimeout)
	defer cancel()
	c, err := o.s.Session(ctx, o.s.Work)
	if err != nil {
		o.s.Log.Warn("the former source is not forgotten yet", "error", err)
		return
	}
	defer c.Close()
	if err := o.resetSource(ctx, c); err != nil {
		o.s.Log.Warn("the former source is not forgotten yet", "error", err)
	}
	o.s.EndDumps(ctx, c, ZombieSeconds)
}

func (o *Roles) resetSource(ctx context.Context, c *Session) error {
	if err := o.steps.StopDrained(ctx, c); err != nil {
		return err
	}
	if err := c.Exec(ctx, "reset slave", o.sql.ResetSource); err != nil {
		return err
	}
	r, err := c.SingleSource(ctx)
	if err == nil && r != nil {
		err = fmt.Errorf("the server still has source %s", r.Source())
	}
	return err
}

// Unfence is Promote for a server without a source. It refuses a replica with ErrStillReplica.
func (o *Roles) Unfence(ctx context.Context, may Permit) error {
	fences := o.s.Fences.Load()
	return o.s.Change(ctx, "unfence", func(c *Session) error { // one operation, so that no Follow comes after the check
		r, err := c.SingleSource(ctx)
		switch {
		case r != nil:
			return fmt.Errorf("%w of %s", ErrStillReplica, r.Source())
		case errors.Is(err, ErrMultiSource):
			return fmt.Errorf("%w: %w", ErrStillReplica, err)
		case err != nil:
			return err
		}
		_, err = o.open(ctx, c, may, fences, o.beginWriting, &Promoted{})
		return err
	})
}
