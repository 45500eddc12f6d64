package core

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/zerokeeper/zero/transport/wait"
)

// ErrChannelStopping means that the channel was told to stop, and still works on a transaction or waits for its acknowledgement.
var ErrChannelStopping = errors.New("replication from the group's source has not stopped yet")

// haltPatience is how long a lease's end waits for the channel. The stop goes on afterwards. No client waits for the applier's
// commits, so a slow stop is no reason to kill the server.
const haltPatience = 30 * time.Millisecond

// haltChannel stops both threads through a session of its own, because the applier's stop lasts as long as its commit waits.
// The result is nil while an earlier call is at work.
func (o *Roles) haltChannel() <-chan error {
	if o.s.channel.halting.Swap(true) {
		return nil
	}
	done := make(chan error, 1)
	o.s.Behind.Go(func() { // Close waits, so that a guard does not exit between the statements
		ctx, cancel := o.s.Detached(o.s.life)
		defer cancel()
		err := o.haltThreads(ctx)
		o.s.channel.halting.Store(false)
		done <- err
	})
	return done
}

func (o *Roles) haltThreads(ctx context.Context) error {
	c, err := o.s.Session(ctx, o.s.Urgent)
	if err != nil {
		return err
	}
	defer c.Close()
	r, err := o.endChannelReceiver(ctx, c)
	if err != nil || !r.Applying() {
		return err
	}
	if pending, err := o.applierStopPending(ctx, c); pending || err != nil {
		return err
	}
	return o.steps.StopChannelApplier(ctx, c, r)
}

// endChannelReceiver returns the channel's status afterwards.
func (o *Roles) endChannelReceiver(ctx context.Context, c *Session) (*Replication, error) {
	r, err := c.Channel(ctx)
	if err != nil || !r.ReceiverRuns() {
		return r, err
	}
	if err := o.steps.StopChannelReceiver(ctx, c); err != nil {
		return r, err
	}
	return c.Channel(ctx)
}

// applierStopPending looks for a statement that has outlived its caller. Every other one about the channel would queue behind it.
func (o *Roles) applierStopPending(ctx context.Context, c *Session) (bool, error) {
	found, err := c.Query(ctx, "look for a pending stop", "SELECT ID FROM information_schema.PROCESSLIST WHERE INFO = ?", o.sql.Channel.StopApplier)
	return len(found) > 0, err
}

func (o *Roles) channelStopping(ctx context.Context, c *Session) (bool, error) {
	if o.s.channel.halting.Load() {
		return true, nil
	}
	return o.applierStopPending(ctx, c)
}

// endFollowing undoes Lead, and reports whether the server may have a channel.
func (o *Roles) endFollowing() bool {
	return o.s.channel.following.Swap(false) || !o.s.channel.absent.Load()
}

// interruptChannel is the channel's part of a lease's end. A receiver that survives it keeps State.Following true, which brings
// the next fence.
func (o *Roles) interruptChannel(ctx context.Context) {
	if !o.endFollowing() {
		return
	}
	select {
	case err := <-o.haltChannel():
		if err != nil {
			o.s.Log.Warn("replication from the group's source, if it has one, may still run", "error", err)
		}
	case <-time.After(haltPatience):
	case <-ctx.Done():
	}
}

// stopChannel returns once both threads have stopped. meanwhile deals with an applier that waits for an acknowledgement.
func (o *Roles) stopChannel(ctx context.Context, c *Session, meanwhile func(context.Context, *Session) error) error {
	defer o.Unblock(ctx)()
	end := time.Now().Add(Remaining(ctx, o.s.Cfg.StatementTimeout))
	var halted <-chan error
	for pauses := (wait.Backoff{Min: time.Millisecond, Max: 20 * time.Millisecond}); ; {
		r, err := c.Channel(ctx)
		if err != nil {
			return err
		}
		runs := r.ReceiverRuns() || r.Applying()
		if !runs && !o.s.channel.halting.Load() {
			return nil
		}
		if runs && halted == nil {
			halted = o.haltChannel()
		}
		if runs && !r.ReceiverRuns() {
			if err := meanwhile(ctx, c); err != nil {
				return err
			}
		}
		if !wait.Sleep(ctx, pauses.Next()) || time.Now().After(end) {
			return errors.Join(ErrChannelStopping, ctx.Err())
		}
		select {
		case err := <-halted:
			if err != nil && !TimedOut(err) {
				return err
			}
			halted = nil
		default:
		}
	}
}

// fenceChannel stops the channel before a fence reads the position (R49).
func (o *Roles) fenceChannel(ctx context.Context, c *Session, options FenceOptions, res *FenceResult) error {
	if !o.endFollowing() {
		return nil
	}
	r, err := c.Channel(ctx)
	if err != nil || r == nil {
		return err
	}
	if options.Drain {
		err = o.drainChannel(ctx, c, r, res)
	}
	if err == nil {
		err = o.stopChannel(ctx, c, o.HopelessAck)
	}
	if err != nil && !errors.Is(err, ErrChannelStopping) {
		return fmt.Errorf("%w: %w", ErrChannelStopping, err)
	}
	return err
}

// drainChannel applies as much of the relay log as the server can. An applier's error does not fail it, because a standby whose
// source is lost could then never be promoted.
func (o *Roles) drainChannel(ctx context.Context, c *Session, was *Replication, res *FenceResult) error {
	defer o.Unblock(ctx)()
	if err := o.keepChannelLog(ctx, c, was); err != nil { // the end of a lease may have stopped both threads
		return err
	}
	if _, err := o.startOnBacklog(ctx, c); err != nil {
		return err
	}
	for {
		r, err := o.endChannelReceiver(ctx, c)
		if err != nil {
			return err
		}
		if !r.Applying() {
			return o.keepUnapplied(ctx, c, r, res)
		}
		if backlog, err := o.hasBacklog(ctx, c, r); !backlog || err != nil {
			return err
		}
		if !wait.Sleep(ctx, StablePause) {
			return fmt.Errorf("the relay log is not applied up to %s yet: %w", Clip(r.GtidIOPos), ctx.Err())
		}
	}
}

// HoldChannel stops the channel's receiver, and keeps the relay log.
func (o *Roles) HoldChannel(ctx context.Context) error {
	return o.s.Change(ctx, "stopping the channel's receiver", func(c *Session) error { return o.steps.StopChannelReceiver(ctx, c) })
}

// DropChannel removes the channel with its relay log and its password.
func (o *Roles) DropChannel(ctx context.Context) error {
	return o.s.Change(ctx, "dropping the channel", func(c *Session) error { return o.dropChannel(ctx, c, o.HopelessAck) })
}

func (o *Roles) dropChannel(ctx context.Context, c *Session, meanwhile func(context.Context, *Session) error) error {
	r, err := c.Channel(ctx)
	if err != nil || r == nil {
		return err
	}
	if err := o.stopChannel(ctx, c, meanwhile); err != nil {
		return err
	}
	return c.Exec(ctx, "drop the channel", o.sql.Channel.Reset)
}

// leaveChannel precedes Follow. No replica acknowledges to a former primary, so it releases the applier.
func (o *Roles) leaveChannel(ctx context.Context, c *Session) error {
	if !o.endFollowing() {
		return nil
	}
	return o.dropChannel(ctx, c, o.releaseChannel)
}

// releaseChannel ends the applier's wait for an acknowledgement. It refuses if a client waits too (R22).
func (o *Roles) releaseChannel(ctx context.Context, c *Session) error {
	st, err := o.steps.Status(ctx, c, "read semi-sync status", StatusWaitSessions)
	if err != nil || st.Uint(StatusWaitSessions) == 0 {
		return err
	}
	return o.steps.StopSource(ctx, c)
}
