package mysql

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"time"

	"github.com/zerokeeper/zero/proxy/mysql/internal/backend"
	"github.com/zerokeeper/zero/proxy/mysql/internal/login"
	"github.com/zerokeeper/zero/proxy/mysql/internal/reserve"
	"github.com/zerokeeper/zero/proxy/mysql/packet"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/newcomers"
	"github.com/zerokeeper/zero/transport/wait"
)

// handshake greets the client and logs it in.
func (s *session) handshake(ctx context.Context) error {
	cfg := &s.srv.cfg
	if err := s.client.Net.SetDeadline(time.Now().Add(cfg.Handshake)); err != nil {
		return fmt.Errorf("set deadline: %w", err)
	}
	if s.ctl.stopped() != stopNone {
		return errStopped
	}
	// The link must not replace the deadline of the whole handshake.
	s.client.WriteTimeout = 0
	if cfg.AwaitGreeting != nil {
		cfg.AwaitGreeting(ctx)
	}
	as := cfg.greets()
	r, seq, err := s.login.Greet(ctx, login.Offer{
		Version: as.Version, Collation: as.Collation, Status: as.status(), Extended: as.Extended, QueryAttributes: as.QueryAttributes,
		TLS: s.srv.tls, OnTLS: func() { s.srv.stats.encrypted.Add(1) }, Balancers: cfg.Balancers,
	})
	if errors.Is(err, login.ErrBadHandshake) {
		return errors.Join(err, s.sendError(seq, login.ErrBadHandshake))
	} else if err != nil {
		return err
	}
	seq, err = s.authenticate(ctx, r, seq)
	if err != nil {
		return err
	}
	s.state.RecordLogin(r.Database, uint16(s.client.Collation))
	s.presumeFlags()
	if autocommitByGreeting := s.login.RecognizeConnector(); autocommitByGreeting {
		if err := s.state.ForceFlags(nil, packet.StatusAutocommit, s.login.Greeted()); err != nil {
			return err
		}
	}
	if err := s.finishLogin(ctx, seq); err != nil {
		return err
	}
	s.login.Compress(r.Caps)
	if err := s.client.Net.SetDeadline(time.Time{}); err != nil {
		return fmt.Errorf("clear deadline: %w", err)
	}
	s.client.WriteTimeout = cfg.WriteTimeout
	return nil
}

// authenticate checks the password and sets the session's user. It returns the sequence id of the
// client's last packet. On a refusal, authenticate sends the error to the client.
func (s *session) authenticate(ctx context.Context, r packet.HandshakeResponse, seq byte) (byte, error) {
	configured, known := s.srv.cfg.Directory.LookupUser(r.User)
	user, attempt, seq, err := s.verify(ctx, configured, known, r, seq)
	if err != nil {
		return seq, err
	}
	right := attempt.Right
	if user.from = s.client.Origin(); right && !user.admits(user.from) {
		right = false // the client must not learn that it has the password
		s.srv.warn("refused a login from outside the user's networks", "user", user.Name, "client", s.client.Host())
	}
	if !right {
		with := "YES"
		if !attempt.UsedPassword() {
			with = "NO"
		}
		e := packet.Errorf(packet.CodeAccessDenied, "28000", "Access denied for user '%s'@'%s' (using password: %s)",
			r.User, s.client.Host(), with)
		s.srv.stats.denied.Add(1)
		s.penalize(ctx)
		return seq, errors.Join(e, s.sendError(seq, e))
	}
	if user.RequireTLS && !s.login.Encrypted() && !s.client.Local {
		e := packet.Errorf(packet.CodeAccessDenied, "28000", "Access denied for user '%s'@'%s': this user must connect with TLS (require_tls)", r.User, s.client.Host())
		s.srv.stats.denied.Add(1)
		return seq, errors.Join(e, s.sendError(seq, e))
	}
	if seq, err = s.login.Accept(attempt, seq); err != nil {
		return seq, err
	}
	if !s.srv.countUser(s, user) {
		e := packet.Errorf(packet.CodeTooManyUserConns, "42000",
			"User %s already has more than 'max_user_connections' active connections", user.Name)
		return seq, errors.Join(e, s.sendError(seq, e))
	}
	if s.reader != nil {
		user = user.forReaders()
	}
	s.ctl.mu.Lock()
	s.user, s.ctl.userName = user, user.Name
	s.ctl.mu.Unlock()
	if now, ok := s.srv.entryOf(&user); !ok || now.HostGroup != user.HostGroup || !now.admits(user.from) {
		// The user was removed during the login, and CloseUser may have missed this session.
		return seq, errors.Join(errStopped, s.sendError(seq, errUserRemoved()))
	}
	s.group = Group{Name: user.HostGroup}
	s.client.Attrs = r.Attrs
	if known {
		s.srv.visits.begin(configured, user)
	}
	s.activity.statement.Store(nil)
	s.activity.since.Store(int64(s.srv.queries.now()))
	return seq, nil
}

// verify checks the client's password, against the configured user if that is known. A wrong password is no error.
func (s *session) verify(ctx context.Context, user User, known bool, r packet.HandshakeResponse, seq byte) (User, login.Attempt, byte, error) {
	if !known {
		if entries := s.srv.ownedUsers(r.User); len(entries) > 0 {
			return s.verifyOwned(ctx, entries, r, seq)
		}
		user.Password = "no such user" // an unknown user takes as long as a wrong password
	}
	attempt, seq, err := s.login.Verify(r, seq, login.Passwords{First: user.Password, Second: user.SecondPassword, Hashed: user.Hashed})
	user.Password, user.key, attempt.Right = attempt.Password, attempt.Key, attempt.Right && known
	return user, attempt, seq, err
}

// penaltyShares divides the connection slots. Refusals wait only while one such share, a quarter, is free.
const penaltyShares = 4

// penalize waits before the refusal of a wrong password. It does not wait while connection slots are scarce.
func (s *session) penalize(ctx context.Context) {
	srv := s.srv
	address, _ := netip.ParseAddrPort(s.client.Remote) // all clients of the unix socket are one source
	penalty, over := srv.failed.Add(newcomers.Source(net.TCPAddrFromAddrPort(address)), time.Now())
	defer over()
	most := srv.cfg.MaxConnections
	if penalty == 0 || int(srv.stats.connections.Load()) > most-max(most/penaltyShares, 1) {
		return
	}
	srv.warn("a source keeps sending wrong passwords: its refusals are delayed, its correct logins are not", "client", s.client.Host())
	ctx, done, err := s.ctl.beginWait(ctx)
	if err != nil {
		return // the session is ending
	}
	defer done()
	wait.Sleep(ctx, min(penalty, srv.cfg.Handshake/4))
}

// presumeFlags gives a session without a server connection the flags of its primary's latest greeting.
func (s *session) presumeFlags() {
	var g ServerGreeting
	if group, ok := s.srv.cfg.Directory.LookupGroup(s.user.HostGroup); ok && group.Greeting != nil {
		g = *group.Greeting
	}
	s.state.Presume(s.user.HostGroup, g.status(), g.Version == "")
}

// finishLogin answers an authenticated login or COM_CHANGE_USER as the session's server does.
func (s *session) finishLogin(ctx context.Context, seq byte) error {
	if err := s.connectEarly(ctx); err != nil {
		return errors.Join(err, s.sendError(seq, err))
	}
	var w backend.Welcome
	var server string
	if b := s.ctl.backend; b != nil {
		w, b.Welcome = b.Welcome, backend.Welcome{}
		server = b.Primary.Address
	}
	if s.group.Pool.Max == 0 && !s.reader.onReplica() && !s.srv.places.Take(s.client.ID, s.group.Name, server) { // pooled sessions own no connection
		return errors.Join(reserve.ErrFull, s.sendError(seq, reserve.ErrFull))
	}
	return s.login.SendOK(seq, s.state.Status(), w)
}

// fullWait is how long a login waits for a full server, so that a short burst of clients gets no error.
const fullWait = time.Second

// connectEarly connects a session that begins, so that the server decides its flags, and whether its
// database may be used. It returns a server's refusal, or a lasting outage. If no server is available
// otherwise, the session keeps the presumed flags.
func (s *session) connectEarly(ctx context.Context) *packet.Error {
	s.state.SetFlagsTold(false)
	defer s.state.SetFlagsTold(true)
	group, ok := s.lookUpGroup(ctx, false)
	if !ok {
		return nil
	}
	s.group = group
	if group.Site.Role == api.SiteFrozen {
		return errFrozen(group.Name)
	}
	primary, open, known := group.Gate.Current()
	if !open || !known {
		return group.outageFor(&s.user)
	}
	ctx, cancel := context.WithTimeout(ctx, s.srv.cfg.Handshake/2) // a queue for a dead server must not outlast the login
	defer cancel()
	ctx, stop := whilePrimary(ctx, s.group.Gate, primary, true)
	defer stop()
	err := reserve.Retry(ctx, fullWait, func() error {
		_, err := s.connection(ctx, primary)
		if errors.Is(err, reserve.ErrFull) && !s.reader.onReplica() {
			s.srv.places.Full(group.Name, primary.Address)
		}
		return err
	})
	if errors.Is(err, errReplicaUnusable) {
		return s.connectEarly(ctx)
	}
	var e *packet.Error
	if errors.As(err, &e) {
		reportsFull := e == reserve.ErrFull || (group.Pool.Max > 0 || group.Outage != nil) && e.Code == packet.CodeConCount
		if !worthWaiting(e) || reportsFull {
			return e
		}
	}
	if err != nil {
		s.log.Debug("cannot connect at login", "host_group", group.Name, "error", err)
		return group.outageFor(&s.user)
	}
	return nil
}

// keepQuoting gives the session the greeting's NO_BACKSLASH_ESCAPES, before a statement that the client has quoted by that
// flag. Otherwise the server would read 'a\'b' in another way than the client meant.
func (s *session) keepQuoting() error {
	const escapes = packet.StatusNoBackslashEscapes
	s.login.ForgetGreeting()
	if s.state.Connected() && (s.state.Status()^s.login.Greeted())&escapes == 0 {
		return nil
	}
	s.dropNext()
	if err := s.state.ForceFlags(s.ctl.backend, escapes, s.login.Greeted()); err != nil {
		return s.afterLoss(s.state.InTransaction(), err) // the next connection gets the flag
	}
	return nil
}
