package mysql

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/zerokeeper/zero/proxy/mysql/internal/backend"
	"github.com/zerokeeper/zero/proxy/mysql/internal/link"
	"github.com/zerokeeper/zero/proxy/mysql/internal/routines"
	"github.com/zerokeeper/zero/proxy/mysql/internal/state"
)

// Package state knows how to read a session's hidden state from its server. This file decides when. In a planned switch that
// must happen after writes are held, and before the agent closes the old primary's connections.

// inspector reads state from the session's connection to the primary.
func (s *session) inspector() state.Inspector { return s.state.Inspector(s.ctl.backend, s.group.Gate) }

// inspect reads the state that only the current server knows. It returns an error only if the session is over.
func (s *session) inspect() error {
	return s.afterInspection(s.inspector().Inspect(s.srv.groupAccount(&s.group)))
}

// groupAccount lets an inspection ask with a host group's own account.
func (srv *Server) groupAccount(g *Group) state.GroupAccount {
	return state.GroupAccount{Warn: srv.warn, Query: func(address, text string, timeout time.Duration) ([][][]byte, error) {
		dial := func() (*backend.Conn, error) { return srv.dialAsGroup(g, address, timeout) }
		return srv.pools.ofAccounts.Query(routines.Login{Address: address, User: g.User}, dial, text, srv.cfg.Dialer.Timeout)
	}}
}

// afterInspection closes a connection on which the reading of state has failed. It returns an error only if the session is over.
func (s *session) afterInspection(err error) error {
	switch {
	case err == nil:
		return nil
	case errors.Is(err, state.ErrDiscard):
		s.loseBackend()
		return nil
	}
	return s.afterLoss(errors.Is(err, state.ErrWorkLost), err)
}

// inspectIfHeld inspects the session if its gate is held. At the end of a write the session still has its ticket, so the
// switch waits for the inspection.
func (s *session) inspectIfHeld() error {
	if !s.state.NeedsInspection() && !s.state.Unverified() || s.state.InTransaction() || !isHeld(s.group.Gate) {
		return nil
	}
	return s.inspect()
}

// maxExamining bounds the idle sessions that are examined at once. Thousands of examinations would
// delay the fence of their server, and none would finish in time.
const maxExamining = 16

// inspectWhenWoken is the work of an idle session that was woken. It always verifies what the client cannot notice. The rest
// would overwrite counts and warnings, so it is read only while the gate is held, or when unpin.go asks for it.
func (s *session) inspectWhenWoken() error {
	if err := s.unpinWhenWoken(); err != nil {
		return err
	}
	if state.VerifiesUnnoticed(s.ctl.backend) {
		if err := s.afterInspection(s.inspector().Verify(s.srv.cfg.Dialer.Timeout)); err != nil {
			return err
		}
	}
	if s.state.RanHiddenCode() && !s.state.InTransaction() {
		select {
		case s.srv.examining <- struct{}{}:
			defer func() { <-s.srv.examining }()
		case <-time.After(s.srv.cfg.Dialer.Timeout):
			return nil // the state stays unread, so the session cannot move
		}
	}
	err := s.inspectIfHeld()
	if !s.state.Bound() {
		s.ctl.releaseTicket() // the inspection may have shown that a GET_LOCK did not get its lock
	}
	return err
}

// AskAhead waits for askSilence and askTrips round trips without any answer. Clients are held meanwhile.
const askSilence, askTrips = 100 * time.Millisecond, 10

// AskAhead makes the idle sessions of a host group read their hidden state while their server still
// answers. Call it after writes are held. AskAhead returns when all sessions are done, when the answers stop,
// or when ctx ends.
func (srv *Server) AskAhead(ctx context.Context, hostGroup string) {
	var asked []chan struct{}
	for _, s := range srv.all() {
		s.ctl.mu.Lock()
		if s.ctl.idle.needsInspection() && s.user.HostGroup == hostGroup {
			asked = append(asked, s.ctl.wake())
		}
		s.ctl.mu.Unlock()
	}
	silence := askSilence
	if g, ok := srv.cfg.Directory.LookupGroup(hostGroup); ok && g.Distances != nil {
		primary, _, _ := g.Gate.Current()
		silence += askTrips * g.Distances.To(primary.Address)
	}
	awaitAnswers(ctx, asked, silence)
}

// awaitAnswers waits until all channels are closed. It gives up when none is closed for the time of silence.
func awaitAnswers(ctx context.Context, asked []chan struct{}, silence time.Duration) {
	for len(asked) > 0 {
		select {
		case <-asked[0]:
			asked = asked[1:]
		case <-time.After(silence):
			before := len(asked)
			if asked = slices.DeleteFunc(asked, answered); len(asked) == before {
				return
			}
		case <-ctx.Done():
			return
		}
	}
}

func answered(done chan struct{}) bool {
	select {
	case <-done:
		return true
	default:
		return false
	}
}

// dialAsGroup logs in to a server with a host group's own account.
func (srv *Server) dialAsGroup(g *Group, address string, timeout time.Duration) (*backend.Conn, error) {
	if g.User == "" {
		return nil, errors.New("the host group has no account")
	}
	ctx, cancel := context.WithTimeout(srv.ctx, timeout)
	defer cancel()
	nc, res, err := srv.cfg.Dialer.dial(ctx, address, srv.loginParams(User{Name: g.User, Password: g.Password, HostGroup: g.Name}))
	if err != nil {
		return nil, err
	}
	return &backend.Conn{Link: link.Link{Net: nc, WriteTimeout: srv.cfg.WriteTimeout}, Caps: res.Caps}, nil
}
