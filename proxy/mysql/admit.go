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
)

var (
	errNoPrimary    = errors.New("it has no writable datasource yet")
	errRewinding    = errors.New("a rewind is replacing its data")
	errUnsettled    = fmt.Errorf("its primary is down or not yet admitted after a restart, or %w", errRewinding)
	errGroupUnknown = errors.New("unknown host group")
	errClientGone   = errors.New("the client has gone")
)

// Bounds of the backoff while a server is unreachable.
const (
	retryMin = 20 * time.Millisecond
	retryMax = 500 * time.Millisecond
)

// admit returns a connection to the right server, and takes a ticket if the command may write or
// open a transaction. Nothing was sent yet, so admit waits for a held gate or an unreachable
// server.
func (s *session) admit(ctx context.Context, x *exchange) (*backend.Conn, error) {
	x.seq = x.cmd.seq
	if s.bound() {
		if s.backend == nil || s.ticket == nil && s.holdsLock() {
			return nil, s.errLost("the server connection ended")
		}
		if s.ticket != nil && !s.ticket.Valid() {
			why := whyInvalid(s.ticket)
			s.loseBackend() // R12d
			s.release()
			return nil, s.errLost(why.Error())
		}
		if s.ticket != nil {
			s.ticket.Work()
		}
		return s.backend, nil
	}
	var since, denied time.Time
	pause := retryMin
	for {
		b, err := s.tryAdmit(ctx, x)
		if err == nil {
			return b, nil
		}
		s.release()
		if since.IsZero() {
			since = time.Now()
		}
		switch {
		case accessDenied(err) && s.worked: // the account has worked, so its password may be changing
			if denied.IsZero() {
				denied = time.Now()
			}
			if pause = retryMax; time.Since(denied) > rotationWait {
				return nil, err
			}
		case !worthWaiting(err):
			return nil, err
		}
		if time.Since(since) > s.backendWait() {
			return nil, err
		}
		if werr := s.pause(ctx, pause); werr != nil {
			return nil, werr
		}
		pause = min(2*pause, retryMax)
	}
}

// tryAdmit is one try of admit. On failure a ticket may have been taken.
func (s *session) tryAdmit(ctx context.Context, x *exchange) (*backend.Conn, error) {
	group, ok := s.srv.cfg.Directory.LookupGroup(s.user.HostGroup)
	if !ok {
		return nil, errGroupUnknown
	}
	s.group = group
	primary, _, known := group.Gate.Current()
	if x.info.NeedsTicket(s.autocommit()) || x.info.SeesFence && seesFence(group.Gate) {
		t, err := s.acquire(ctx, x)
		if err != nil {
			return nil, err
		}
		s.take(t)
		primary, known = t.Primary(), true
	} else if group.Gate.ReadsHeld() {
		if group.Flavor == api.FlavorMySQL {
			return nil, errUnsettled
		}
		return nil, errRewinding
	}
	if !known {
		return nil, errNoPrimary
	}
	if s.needsNoPeek(x, primary) {
		return s.backend, nil
	}
	return s.connectionWhile(ctx, primary, s.ticket != nil)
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
	if err := s.ask(); err != nil { // AskAhead reaches only idle sessions
		return nil, err
	}
	if err := s.yieldWhileHeld(); err != nil {
		return nil, err
	}
	ctx, done, err := s.waiting(ctx)
	if err != nil {
		return nil, err
	}
	defer done()
	s.srv.stats.held.Add(1)
	defer s.srv.stats.held.Add(-1)
	t, err := s.group.Gate.AcquireFor(ctx, gate.Need{
		Size: len(x.cmd.raw), Moved: func(p gate.Primary) { s.prewarm(ctx, p) }, After: s.state.lastTicket,
		Single: x.info.Locks == nil && (!x.info.CountedOn || x.info.Opaque || x.info.Class < sqltext.ClassBegin) && s.autocommit(),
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

// waiting registers a wait that a KILL or a shutdown can cancel. The caller must call done
// afterwards.
func (s *session) waiting(ctx context.Context) (_ context.Context, done func(), _ error) {
	ctx, cancel := context.WithCancelCause(ctx)
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.stop != stopNone {
		cancel(nil)
		return nil, nil, errStopped
	}
	s.wait = cancel
	return ctx, func() {
		s.mu.Lock()
		s.wait = nil
		s.mu.Unlock()
		cancel(nil)
	}, nil
}

// pause waits for d, or until the gate changes. It fails if the client has gone meanwhile.
func (s *session) pause(ctx context.Context, d time.Duration) error {
	ctx, done, err := s.waiting(ctx)
	if err != nil {
		return err
	}
	defer done()
	var changed <-chan struct{}
	if s.group.Gate != nil {
		changed = s.group.Gate.Changed()
	}
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-timer.C:
	case <-changed:
	case <-ctx.Done():
		return context.Cause(ctx)
	}
	done() // a KILL QUERY can cancel ctx between the select and this call
	if why := context.Cause(ctx); errors.Is(why, errQueryKilled) {
		return why
	}
	if link.Gone(s.client.Net) {
		return errClientGone
	}
	return nil
}

// connection returns the session's connection to the primary. It connects and moves the session if
// necessary.
func (s *session) connection(ctx context.Context, primary gate.Primary) (*backend.Conn, error) {
	if s.next != nil && !s.next.Primary.Same(primary) { // the switch was rolled back
		s.dropNext()
	}
	if b := s.backend; b != nil && b.Primary.Same(primary) {
		if link.Quiet(b.Net) {
			return b, nil
		}
		s.loseBackend() // closed by the server while the session was idle
	}
	if err := s.ask(); err != nil {
		return nil, err
	}
	if s.connected {
		if reason := s.unmovable(); reason != "" {
			s.loseBackend()
			return nil, errUnmovable(s.group.Name, reason)
		}
	}
	b := s.next
	s.next = nil
	if b != nil && !link.Quiet(b.Net) {
		b.Close()
		b = nil
	}
	moves := s.backend != nil
	if b == nil {
		if s.group.Pool.Max > 0 { // a session that waits for a pool must hold nothing of it
			s.leaveBackend()
		}
		var err error
		if b, err = s.open(ctx, primary, false); err != nil {
			return nil, err
		}
	}
	if moves {
		s.leaveBackend()
		s.srv.stats.moves.Add(1)
	}
	if !s.setBackend(b) {
		return nil, errStopped
	}
	s.srv.stats.backends.Add(1)
	if !s.connected {
		s.connected, s.status = true, b.Status
		s.start = start{flags: b.Status}
	}
	s.state.falseModes = (s.status ^ b.Status) & backend.ModeFlags
	return b, nil
}

// prewarm connects to the primary while the session is held, to save time when the gate opens. A
// failure is harmless: the session connects again on demand.
func (s *session) prewarm(ctx context.Context, primary gate.Primary) {
	if s.backend != nil && s.backend.Primary.Same(primary) || s.unmovable() != "" {
		return
	}
	if s.next != nil && s.next.Primary.Same(primary) {
		return
	}
	s.dropNext()
	if err := s.ask(); err != nil || s.unmovable() != "" {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, s.srv.cfg.Dialer.Timeout) // includes the wait in the dial queue
	defer cancel()
	ctx, stop := s.whileNamed(ctx, primary, false)
	defer stop()
	b, err := s.open(ctx, primary, true)
	if err != nil {
		s.log.Debug("cannot connect ahead of the switch", "address", primary.Address, "error", err)
		return
	}
	s.next = b
}

// unmovable returns the reason why the session cannot move to another connection, or "".
func (s *session) unmovable() string {
	if reason := s.state.unmovable(); reason != "" {
		return reason
	}
	for _, st := range s.stmts {
		if reason := st.unmovable(); reason != "" {
			return reason
		}
	}
	return ""
}

// open connects to a server, logs in and gives the connection the session's state.
// A connection that is opened ahead of its need leaves half of a pool to others.
func (s *session) open(ctx context.Context, primary gate.Primary, ahead bool) (b *backend.Conn, err error) {
	switch limit := s.group.Pool.Max; {
	case limit == 0:
		var release func()
		if release, err = s.srv.dialSlot(ctx, primary.Address, s.backendWait()); err != nil {
			return nil, err
		}
		defer release()
		b, err = s.logIn(ctx, primary)
	case !ahead:
		b, err = s.borrow(ctx, primary, 0)
	case limit > 1:
		b, err = s.borrow(ctx, primary, limit/2)
	default:
		err = errNoRoom
	}
	if err != nil {
		return nil, err
	}
	s.worked = true
	if err = s.restoreWhile(ctx, b); err == nil && s.group.Flavor == api.FlavorMySQL && !b.MariaDB && !b.Witnessed {
		err = s.summonWitness(ctx, b)
	}
	if err != nil {
		b.Close()
		return nil, err
	}
	return b, nil
}
