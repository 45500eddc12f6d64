package mysql

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/zerokeeper/zero/proxy/gate"
	"github.com/zerokeeper/zero/proxy/mysql/internal/backend"
	"github.com/zerokeeper/zero/proxy/mysql/internal/link"
	"github.com/zerokeeper/zero/proxy/mysql/packet"
	"github.com/zerokeeper/zero/proxy/mysql/sqltext"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/wait"
)

var (
	errNoPrimary    = errors.New("it has no writable server yet")
	errRewinding    = errors.New("an in-place PITR is replacing its data")
	errUnsettled    = fmt.Errorf("its primary is down or not yet admitted after a restart, or %w", errRewinding)
	errGroupUnknown = errors.New("unknown host group")
	errClientGone   = errors.New("the client has gone")
)

// Bounds of the backoff while a server is unreachable.
const (
	retryMin = 20 * time.Millisecond
	retryMax = 500 * time.Millisecond
)

var retryPauses = wait.Backoff{Min: retryMin, Max: retryMax}

// admit returns a connection to the right server, and takes a ticket if the command may write or
// open a transaction. Nothing was sent yet, so admit waits for a held gate or an unreachable
// server.
func (s *session) admit(ctx context.Context, x *exchange) (*backend.Conn, error) {
	x.seq = x.Cmd.Seq
	if s.state.Bound() {
		if s.ctl.backend == nil || s.ctl.ticket == nil && s.state.HoldsLock() {
			return nil, s.errLost("the server connection ended")
		}
		if why := s.ctl.awaitTicket(ctx); errors.Is(why, errQueryKilled) {
			return nil, why
		} else if why != nil {
			s.loseBackend() // R12d
			s.ctl.releaseTicket()
			return nil, s.errLost(why.Error())
		}
		if s.ctl.ticket != nil {
			s.ctl.ticket.Work()
		}
		return s.ctl.backend, nil
	}
	var since, denied time.Time
	pause := retryMin
	for {
		b, err := s.tryAdmit(ctx, x)
		if err == nil {
			return b, nil
		}
		s.ctl.releaseTicket()
		if since.IsZero() {
			since = time.Now()
		}
		switch {
		case accessDenied(err) && s.accepted && s.user.pass == nil: // the account has worked, so its password may be changing
			if denied.IsZero() {
				denied = time.Now()
			}
			pause = retryMax
			if time.Since(denied) > rotationWait {
				return nil, err
			}
		case !worthWaiting(err):
			return nil, err
		}
		if time.Since(since) > s.backendWait() {
			return nil, err
		}
		if werr := s.ctl.pause(ctx, s.group.Gate, pause); werr != nil {
			return nil, werr
		}
		pause = retryPauses.After(pause)
	}
}

// tryAdmit is one try of admit. On failure a ticket may have been taken.
func (s *session) tryAdmit(ctx context.Context, x *exchange) (*backend.Conn, error) {
	group, ok := s.lookUpGroup(ctx, x.Info.Reads != 0)
	if !ok {
		return nil, errGroupUnknown
	}
	s.group = group
	primary, _, known := group.Gate.Current()
	if x.Info.NeedsTicket(s.state.Autocommit()) || x.Info.SeesFence && !s.user.isOtherSite() && seesFence(group.Gate) {
		t, err := s.acquire(ctx, x)
		if err != nil {
			return nil, err
		}
		s.ctl.holdTicket(t)
		if group.Pool.Max > 0 && s.heldForReplays(x) {
			if err := s.leavePoolToReplays(ctx); err != nil {
				return nil, err
			}
		}
		if !group.Site.Writes() { // the wait may have been for a promotion
			now, _ := s.srv.cfg.Directory.LookupGroup(s.user.HostGroup)
			s.group.Site = now.Site
		}
		primary, known = t.Primary(), true
	} else if group.Gate.ReadsHeld() {
		if group.Flavor == api.FlavorMySQL {
			return nil, errUnsettled
		}
		return nil, errRewinding
	} else if x.Info.Class == sqltext.ClassRead {
		if err := group.Fresh.Admit(group.Gate); err != nil {
			return nil, err
		}
		primary, _, known = group.Gate.Current() // the keepers' answer may have just come
	}
	if !known {
		return nil, errNoPrimary
	}
	s.borrower.useUnchecked(x)
	if s.needsNoPeek(x, primary) {
		return s.ctl.backend, nil
	}
	needsTicket := s.ctl.ticket != nil
	b, err := s.connectionWhile(ctx, primary, needsTicket)
	if err == nil && needsTicket && s.ctl.ticket == nil {
		// R12b: the former connection failed while its state was read, which has released the ticket. The next try takes another.
		return nil, errServerGone
	}
	return b, err
}

// seesFence reports whether a read of read_only needs a ticket, so that it runs before a switch's fence or after the promotion.
// A gate that is held for want of a lease delays no read.
func seesFence(g *gate.Gate) bool {
	_, open, _ := g.Current()
	return open && !g.ReadsHeld() || g.FenceExpected()
}

// backendWait is how long an unsent statement waits for an unreachable primary.
func (s *session) backendWait() time.Duration {
	if d := s.srv.cfg.BackendWait; d > 0 {
		return d
	}
	return s.group.Gate.HoldTimeout()
}

// worthWaiting reports whether err may be temporary.
func worthWaiting(err error) bool {
	var e *packet.Error
	switch {
	case errors.As(err, &e):
		return e.Code == packet.CodeConCount || e.Code == packet.CodeServerShutdown || e.Code == packet.CodeHostBlocked // the agent unblocks hosts
	case errors.Is(err, gate.ErrHoldTimeout), errors.Is(err, gate.ErrHoldFull), errors.Is(err, errStopped),
		errors.Is(err, errQueryKilled), errors.Is(err, errClientGone), errors.Is(err, backend.ErrUnsupported),
		errors.Is(err, errGroupUnknown), poolFull(err):
		return false
	}
	return true // the network, a gate that was replaced, no primary yet
}

// acquire takes a ticket, waiting for the gate if it is held.
func (s *session) acquire(ctx context.Context, x *exchange) (*gate.Ticket, error) {
	if t, ok := s.group.Gate.TryAcquire(); ok {
		return t, nil
	}
	if err := s.inspect(); err != nil { // AskAhead reaches only idle sessions
		return nil, err
	}
	if s.borrower.yieldsWhileHeld() {
		if err := s.giveBack(); err != nil {
			return nil, err
		}
	}
	ctx, done, err := s.ctl.beginWait(ctx)
	if err != nil {
		return nil, err
	}
	defer done()
	s.srv.stats.held.Add(1)
	defer s.srv.stats.held.Add(-1)
	t, err := s.group.Gate.AcquireFor(ctx, gate.Need{
		Size: len(x.Cmd.Raw), Moved: func(p gate.Primary) { s.prewarm(ctx, p) }, After: s.lastTicket,
		Single: x.Info.Locks == nil && (!x.Info.CountedOn || x.Info.Opaque || x.Info.Class < sqltext.ClassBegin) && s.state.Autocommit(),
	})
	if err != nil {
		return nil, err
	}
	if link.Gone(s.client.Net) {
		t.Release()
		return nil, errClientGone // nobody waits for the outcome any more, and nothing was sent
	}
	return t, nil
}

// freshAnswer is how long after a read the server cannot have closed the connection for its wait_timeout, which is at least 1 s.
const freshAnswer = 100 * time.Millisecond

// needsNoPeek reports whether a command may use the session's connection without checking that the server has not closed it.
// That check costs a system call. A plain read can do without, because it is retried if the connection turns out to be dead.
func (s *session) needsNoPeek(x *exchange, primary gate.Primary) bool {
	b := s.ctl.backend
	staysOnConnection := b != nil && s.next == nil && b.Primary.Same(primary)
	firstTryOfRead := s.ctl.ticket == nil && x.Info.Class == sqltext.ClassRead && x.tries == 0
	if !staysOnConnection || !firstTryOfRead || !x.repeatable() {
		return false
	}
	now := time.Now() // the lease's clock takes a system call
	fresh := now.Sub(b.Asked) < freshAnswer
	b.Asked = now
	return fresh && x.Info.Variables == nil && x.Info.Reads == 0 && (x.Stmt == nil || b.Stmt(x.Stmt.ID) != nil)
}
