package mysql

import (
	"errors"
	"fmt"
	"os"
	"time"

	"github.com/zerokeeper/zero/proxy/gate"
	"github.com/zerokeeper/zero/proxy/mysql/internal/state"
	"github.com/zerokeeper/zero/proxy/mysql/packet"
)

// awaitClient blocks until the first bytes of the next command arrive, or until the session must end.
//
// Only the session's goroutine may use its server connection. So a goroutine that needs something of an idle session
// interrupts this read with a deadline in the past, and the session does the work itself:
//
//   - The pool wants the connection for another client. The session gives it back (pool_return.go).
//   - A switch is about to fence the server, or the sweeper has found the session quiet. The session reads the
//     state that only its server knows (inspect.go).
//   - The gate has ended the ticket, or the server has died, during an open transaction. The session releases its ticket, and
//     keeps the error for the client's next command (lease.go).
//
// In each case the loop then waits again.
func (s *session) awaitClient() error {
	for wokenForSwitch := false; ; {
		s.cleanUpAbort()
		if err := s.client.ReadWithin(s.srv.cfg.IdleTimeout); err != nil {
			return err
		}
		if idle, err := s.becomeIdle(&wokenForSwitch); err != nil {
			return err
		} else if !idle {
			continue
		}
		offered := s.borrower.offer(s.group.Pool)

		readErr := s.client.Fill(packet.HeaderSize) // an idle session spends its time here

		stop, aborted, woken := s.ctl.becomeBusy()
		silent := errors.Is(readErr, os.ErrDeadlineExceeded) // no command has come
		err := s.endOffer(offered, woken != nil && silent)
		if woken != nil {
			if err == nil {
				err = s.inspectWhenWoken()
			}
			close(woken)
		}
		switch {
		case err != nil:
			return err
		case readErr == nil:
			s.cleanUpAbort()
			return nil
		case stop != stopNone:
			return errStopped
		case silent && (woken != nil || aborted): // the deadline was an interruption, and not IdleTimeout
		default:
			return fmt.Errorf("read command: %w", readErr)
		}
	}
}

// becomeIdle tells other goroutines that they may wake the session. It reports false if a transaction was just aborted, which
// the caller must clean up first.
//
// AskAhead wakes only the sessions that are idle when a switch begins. A session that becomes idle a moment later finds the
// gate held, and wakes itself. wokenForSwitch limits that to once for each switch, because the session would spin if its
// server refused the inspection.
func (s *session) becomeIdle(wokenForSwitch *bool) (idle bool, _ error) {
	ctl, st := &s.ctl, &s.state
	ctl.mu.Lock()
	defer ctl.mu.Unlock()
	inTx := st.InTransaction()
	if ctl.stop.endsBetweenCommands(inTx) {
		return false, errStopped
	}
	if ctl.abortedBy != nil {
		return false, nil
	}
	canVerify := st.Unverified() && !inTx
	switch {
	case canVerify && state.VerifiesUnnoticed(ctl.backend):
		ctl.idle.begin(idleVerifyLater)
	case st.Unverified() || st.NeedsInspection():
		ctl.idle.begin(idleNeedsInspection)
	default:
		ctl.idle.begin(idleRecorded)
	}
	ctl.idle.unpinAt = s.unpinDeadline()
	switching := st.NeedsInspection() && !inTx && isHeld(s.group.Gate) && s.group.Gate.FenceExpected()
	verifyNow := canVerify && !st.WarningsAtRisk() && isHeld(s.group.Gate) // cannot repeat, because Verify clears Unverified
	if switching && !*wokenForSwitch || verifyNow {
		ctl.wake()
	}
	*wokenForSwitch = switching
	return true, nil
}

// isHeld reports whether a gate lets no write pass. g is nil before a session's first lookup of its host group.
func isHeld(g *gate.Gate) bool {
	if g == nil {
		return false
	}
	_, open, _ := g.Current()
	return !open
}

// becomeBusy ends the idle period, and returns what other goroutines have asked for meanwhile. If one has woken the session,
// the caller closes woken when it has done the work.
func (ctl *control) becomeBusy() (stop stopReason, aborted bool, woken chan struct{}) {
	ctl.mu.Lock()
	defer ctl.mu.Unlock()
	if woken = ctl.idle.end(); woken != nil {
		ctl.client.ReadBy = time.Time{} // wake has replaced the deadline that the link remembers
	}
	return ctl.stop, ctl.abortedBy != nil, woken
}

// wake interrupts awaitClient. It returns a channel that is closed when the session has done its work, or nil if the session
// is busy. The caller holds mu.
func (ctl *control) wake() chan struct{} {
	if ctl.idle.wake() {
		_ = ctl.client.Net.SetReadDeadline(past)
	}
	return ctl.idle.done
}
