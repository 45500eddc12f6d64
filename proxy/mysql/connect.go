package mysql

import (
	"context"
	"fmt"

	"github.com/zerokeeper/zero/proxy/gate"
	"github.com/zerokeeper/zero/proxy/mysql/internal/backend"
	"github.com/zerokeeper/zero/proxy/mysql/internal/link"
	"github.com/zerokeeper/zero/proxy/mysql/internal/reserve"
	"github.com/zerokeeper/zero/proxy/mysql/internal/state"
	"github.com/zerokeeper/zero/transport/api"
)

// A session has at most one connection to the primary. This file opens it, replaces it when the primary changes, and ends it.

// connectionWhile returns the connection to primary, and gives up connecting when the gate names another server. With
// mustBeOpen it also gives up when the gate is held. An unsent command must not keep a switch, or
// its own client, waiting for a dead server.
func (s *session) connectionWhile(ctx context.Context, primary gate.Primary, mustBeOpen bool) (*backend.Conn, error) {
	if b := s.ctl.backend; b != nil && b != s.borrower.kept && s.next == nil && b.Primary.Same(primary) && link.Quiet(b.Net) {
		return b, nil
	}
	if mustBeOpen {
		waiting, done, err := s.ctl.beginWait(ctx)
		if err != nil {
			return nil, err
		}
		defer done()
		ctx = waiting
	}
	ctx, stop := whilePrimary(ctx, s.group.Gate, primary, mustBeOpen)
	defer stop()
	b, err := s.connection(ctx, primary)
	if why := context.Cause(ctx); err != nil && why != nil {
		err = fmt.Errorf("%w: %w", why, err)
	}
	return b, err
}

// connection returns the session's connection to the primary. It connects and moves the session if
// necessary.
func (s *session) connection(ctx context.Context, primary gate.Primary) (*backend.Conn, error) {
	if s.next != nil && !s.next.Primary.Same(primary) { // the switch was rolled back
		s.dropNext()
	}
	if b := s.ctl.backend; b != nil && b.Primary.Same(primary) {
		if link.Quiet(b.Net) && s.borrower.answers(ctx, b) {
			return b, nil
		}
		s.loseBackend() // closed by the server while the session was idle
	}
	if err := s.inspect(); err != nil {
		return nil, err
	}
	if s.state.Connected() {
		if reason := s.state.Unmovable(); reason != "" {
			s.loseBackend()
			return nil, state.ErrUnmovable(s.group.Name, reason)
		}
	}
	b := s.next
	s.next = nil
	if b != nil && !link.Quiet(b.Net) {
		b.Close()
		b = nil
	}
	moves := s.ctl.backend != nil
	if b == nil {
		if s.group.Pool.Max > 0 { // a session that waits for a pool must hold nothing of it
			s.leaveBackend()
		}
		var err error
		if b, err = s.open(ctx, primary, false); err != nil {
			return nil, s.leaveReplica(ctx, err)
		}
	}
	if moves {
		s.leaveBackend()
		s.srv.stats.moves.Add(1)
	}
	if !s.ctl.setBackend(b) {
		return nil, errStopped
	}
	s.srv.stats.backends.Add(1)
	s.state.Attach(b)
	return b, nil
}

// prewarm connects to the primary while the session is held, to save time when the gate opens. A
// failure is harmless: the session connects again on demand.
func (s *session) prewarm(ctx context.Context, primary gate.Primary) {
	if s.ctl.backend != nil && s.ctl.backend.Primary.Same(primary) || s.state.Unmovable() != "" {
		return
	}
	if s.next != nil && s.next.Primary.Same(primary) {
		return
	}
	s.dropNext()
	if err := s.inspect(); err != nil || s.state.Unmovable() != "" {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, s.srv.cfg.Dialer.Timeout) // includes the wait in the dial queue
	defer cancel()
	ctx, stop := whilePrimary(ctx, s.group.Gate, primary, false)
	defer stop()
	b, err := s.open(ctx, primary, true)
	if err != nil {
		s.log.Debug("cannot connect ahead of the switch", "address", primary.Address, "error", err)
		return
	}
	s.next = b
}

// open connects to a server, logs in and gives the connection the session's state.
// A connection that is opened ahead of its need leaves half of a pool to others.
func (s *session) open(ctx context.Context, primary gate.Primary, ahead bool) (b *backend.Conn, err error) {
	if s.group.Pool.Max > 0 || s.user.ReadSplit {
		s.state.Defaults = &s.srv.pools.defaults
	}
	params := func(user User) backend.Login {
		p := s.loginParams(user)
		p.SetUp = state.FirstQuestions(&s.state, s.user.Replay) // a marked write must know the client's trackers beforehand
		return p
	}
	want := borrowRequest{group: &s.group, server: primary, user: &s.user, params: params, wait: s.backendWait()}
	switch limit := s.group.Pool.Max; {
	case limit == 0:
		var release func()
		if release, err = s.srv.dialSlot(ctx, primary.Address, s.backendWait()); err != nil {
			return nil, err
		}
		defer release()
		need := reserve.New
		if s.accepted {
			need = reserve.Move
		}
		b, err = s.srv.openAs(ctx, primary, s.user, need, params)
	case !ahead:
		b, err = s.borrower.borrow(ctx, want)
	case limit > 1:
		want.most = limit / 2
		b, err = s.borrower.borrow(ctx, want)
	default:
		err = errNoRoom
	}
	if err != nil {
		return nil, err
	}
	s.accepted = true
	s.state.Unpins = s.user.UnpinAfterRoutines || s.user.Replay
	noAutocommit := s.group.Greeting != nil && s.group.Greeting.NoAutocommit
	if err = s.state.Restorer(b).Restore(ctx, noAutocommit); err == nil && s.group.Flavor == api.FlavorMySQL && !b.MariaDB && !b.ChecksCommits {
		err = s.srv.startCommitChecks(ctx, b, s.user)
	}
	if err != nil {
		b.Close()
		return nil, err
	}
	return b, nil
}

// loginParams is how the session logs in to a server as a user.
func (s *session) loginParams(user User) backend.Login {
	p := s.srv.loginParams(user)
	p.Caps, p.Extended, p.MaxPacket, p.Collation, p.ChangedTo = s.client.Caps, s.client.Extended, s.client.MaxPacket, s.client.Collation, s.client.ChangedTo
	p.Database, p.Attrs, p.Track = s.state.LoginDatabase(), s.client.Attrs, true
	p.ClearClient = p.TLS != nil && s.mustProveClear()
	return p
}

// mustProveClear reports whether admitClear applies to the session.
func (s *session) mustProveClear() bool {
	g, _ := s.srv.cfg.Directory.LookupGroup(s.user.HostGroup) // s.group may be older than the login's TLS
	return g.EnforceRequireSSL && s.user.pass == nil && !s.login.Encrypted() && !s.client.Local
}

// leaveBackend ends the use of a healthy server connection, which goes back to its pool if it has one.
func (s *session) leaveBackend() {
	s.detachBackend(func(b *backend.Conn) { s.borrower.poolOrClose(b, s.group.Name) })
}

// loseBackend closes the server connection, which ends any open transaction.
func (s *session) loseBackend() { s.detachBackend((*backend.Conn).Close) }

// detachBackend takes the server connection from the session, and passes it to dispose.
func (s *session) detachBackend(dispose func(*backend.Conn)) {
	if s.ctl.backend == nil {
		return
	}
	s.noteLoss(s.ctl.backend)
	address := s.ctl.backend.Primary.Address
	s.borrower.kept = nil
	dispose(s.ctl.takeBackend())
	if s.group.Pool.Max == 0 {
		s.srv.reserveOf(s.group.Name, address).Left()
	}
	s.srv.stats.backends.Add(-1)
	s.state.Detach()
	s.splitting.losePrimary()
}

// dropNext closes the connection that was opened ahead of a move.
func (s *session) dropNext() {
	if s.next != nil {
		s.next.Close()
		s.next = nil
	}
}
