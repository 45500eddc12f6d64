package mysql

import (
	"context"
	"errors"
	"net"
	"time"

	"github.com/zerokeeper/zero/proxy/mysql/packet"
)

// rotationWait bounds how long an open session waits for a server to accept its account again. A new
// password reaches the servers and the proxy's Directory at different times.
const rotationWait = 5 * time.Second

// account returns a user with the Directory's current passwords. A user whom the
// Directory does not know at present keeps the passwords of the login.
func (srv *Server) account(user User) User {
	if now, ok := srv.cfg.Directory.LookupUser(user.Name); ok && now.HostGroup == user.HostGroup {
		return now
	}
	return user
}

// logInAs opens a server connection with the current password of a session's user. If the server does not know
// that password yet, logInAs tries the one that the session began with.
func (srv *Server) logInAs(ctx context.Context, address string, user User, params func(User) loginParams) (net.Conn, loginResult, error) {
	now := params(srv.account(user))
	nc, res, err := srv.cfg.Dialer.dial(ctx, address, now)
	if !accessDenied(err) {
		return nc, res, err
	}
	first := params(user)
	if first.user != now.user || first.password == now.password {
		return nil, res, err
	}
	return srv.cfg.Dialer.dial(ctx, address, first)
}

func accessDenied(err error) bool {
	e, ok := errors.AsType[*packet.Error](err)
	return ok && e.Code == packet.CodeAccessDenied
}

// loginParams is how the session logs in to a server as a user.
func (s *session) loginParams(user User) loginParams {
	p := s.srv.loginParams(user)
	p.caps, p.extended, p.maxPacket, p.collation, p.changedTo = s.caps, s.extended, s.maxPacket, s.collation, s.changedTo
	p.database, p.attrs, p.track = s.state.db, s.attrs, true
	return p
}

// loginParams returns a user's login to a server, without the options that a client negotiates.
func (srv *Server) loginParams(user User) loginParams {
	p := loginParams{user: user.BackendUser, password: user.BackendPassword, maxPacket: 1 << 24, collation: 45}
	if p.user == "" {
		p.user, p.password = user.Name, user.Password
	}
	if g, ok := srv.cfg.Directory.LookupGroup(user.HostGroup); ok {
		p.tls = g.TLS
	}
	return p
}
