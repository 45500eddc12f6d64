package mysql

import (
	"context"
	"errors"

	"github.com/zerokeeper/zero/proxy/gate"
	"github.com/zerokeeper/zero/proxy/mysql/internal/link"
)

// This file makes new work wait for replays.

// yieldToReplays gives this proxy's replays their head start. It only improves their chances, also without a hold.
func (s *session) yieldToReplays(ctx context.Context, primary gate.Primary) error {
	return s.ctl.waitUnderTicket(ctx, func(ctx context.Context) { s.srv.replays.Yield(ctx, s.group.Gate, primary) })
}

// heldForReplays reports whether a command of any account falls under the keepers' hold.
func (s *session) heldForReplays(x *exchange) bool {
	return s.group.Replays.Waiting() && s.ctl.ticket != nil && !s.recovery.Replaying() && !s.recovery.OnlyFreesLocks(&x.Statement)
}

// awaitReplays waits for the end of that hold. After an error the command must not be sent.
func (s *session) awaitReplays(ctx context.Context) error {
	s.srv.stats.held.Add(1)
	defer s.srv.stats.held.Add(-1)
	ctx, cancel := context.WithTimeoutCause(ctx, s.backendWait(), gate.ErrHoldTimeout)
	defer cancel()
	err := s.ctl.waitUnderTicket(ctx, s.group.Replays.Yield)
	if err == nil && link.Gone(s.client.Net) {
		return errClientGone // nobody waits for the outcome any more
	}
	return err
}

// leavePoolToReplays is awaitReplays before the session takes a pooled connection, which a replay may need.
func (s *session) leavePoolToReplays(ctx context.Context) error {
	s.recovery.StartOver()
	s.dropNext()
	return s.awaitReplays(ctx)
}

// waitUnderTicket runs wait, and returns why a KILL, the end of the ticket or ctx has cut it short. Unlike beginWait it
// outlasts a graceful shutdown, which lets the work in flight finish.
func (ctl *control) waitUnderTicket(ctx context.Context, wait func(context.Context)) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	ctl.mu.Lock()
	ctl.wait = func(why error) {
		if !errors.Is(why, errStopped) || ctl.stop != stopDrain { // end holds mu
			cancel(why)
		}
	}
	if ctl.stop.immediate() {
		cancel(errStopped)
	} else if ctl.abortedBy != nil {
		cancel(ctl.abortedBy)
	}
	ctl.mu.Unlock()
	wait(ctx)
	ctl.mu.Lock()
	defer ctl.mu.Unlock()
	ctl.wait = nil
	return context.Cause(ctx)
}
