package mysql

import (
	"context"
	"errors"
	"net"
	"time"

	"github.com/zerokeeper/zero/proxy/gate"
	"github.com/zerokeeper/zero/proxy/mysql/internal/backend"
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
func (srv *Server) logInAs(ctx context.Context, address string, user User, params func(User) backend.Login) (net.Conn, backend.LoginResult, error) {
	now := params(srv.account(user))
	nc, res, err := srv.cfg.Dialer.dial(ctx, address, now)
	if !accessDenied(err) {
		return nc, res, err
	}
	first := params(user)
	if first.User != now.User || first.Password == now.Password {
		return nil, res, err
	}
	return srv.cfg.Dialer.dial(ctx, address, first)
}

func accessDenied(err error) bool {
	e, ok := errors.AsType[*packet.Error](err)
	return ok && e.Code == packet.CodeAccessDenied
}

// loginParams is how the session logs in to a server as a user.
func (s *session) loginParams(user User) backend.Login {
	p := s.srv.loginParams(user)
	p.Caps, p.Extended, p.MaxPacket, p.Collation, p.ChangedTo = s.caps, s.extended, s.maxPacket, s.collation, s.changedTo
	p.Database, p.Attrs, p.Track = s.state.db, s.attrs, true
	return p
}

// loginParams returns a user's login to a server, without the options that a client negotiates.
func (srv *Server) loginParams(user User) backend.Login {
	p := backend.Login{User: user.BackendUser, Password: user.BackendPassword, MaxPacket: 1 << 24, Collation: 45}
	if p.User == "" {
		p.User, p.Password = user.Name, user.Password
	}
	if g, ok := srv.cfg.Directory.LookupGroup(user.HostGroup); ok {
		p.TLS = g.TLS
	}
	return p
}

// logIn opens a connection to a server with the session's account and options. It replays no state.
func (s *session) logIn(ctx context.Context, server gate.Primary) (*backend.Conn, error) {
	nc, res, err := s.srv.logInAs(ctx, server.Address, s.user, s.loginParams)
	if err != nil {
		return nil, err
	}
	return backend.NewConn(nc, res, server, s.srv.cfg.WriteTimeout), nil
}
