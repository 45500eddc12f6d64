package mysql

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"time"

	"github.com/zerokeeper/zero/proxy/gate"
	"github.com/zerokeeper/zero/proxy/mysql/internal/backend"
	"github.com/zerokeeper/zero/proxy/mysql/packet"
)

// rotationWait bounds how long an open session waits for a server to accept its account again. A new
// password reaches the servers and the proxy's Directory at different times.
const rotationWait = 5 * time.Second

// accounts returns a session's user with each password that a server may want, the likeliest first: the Directory's current
// ones, and then that of the session's login. A user whom the Directory does not know at present has only the last.
func (srv *Server) accounts(user User) []User {
	now, ok := srv.cfg.Directory.LookupUser(user.Name)
	if !ok || user.pass != nil || now.HostGroup != user.HostGroup {
		return []User{user}
	}
	now.from = user.from
	list, own := srv.Visit(user.Name).choices(now), accountOf(user)
	for _, u := range list {
		if p := accountOf(u); p.User != own.User || p.Password == own.Password && p.Key == own.Key {
			return list
		}
	}
	return append(list, user)
}

// account is the likeliest of accounts.
func (srv *Server) account(user User) User { return srv.accounts(user)[0] }

// logInAs opens a server connection with the first of a user's accounts that the server accepts. It ignores the
// server's reserve: see openAs.
func (srv *Server) logInAs(ctx context.Context, server gate.Primary, user User, params func(User) backend.Login) (*backend.Conn, error) {
	var (
		nc  net.Conn
		res backend.LoginResult
		err error
	)
	if err := user.pass.Before(ctx, server.Address); err != nil {
		return nil, err
	}
	for _, user = range srv.accounts(user) {
		if nc, res, err = srv.cfg.Dialer.dial(ctx, server.Address, params(user)); !accessDenied(err) {
			break
		}
	}
	srv.visits.answered(user, err)
	if err != nil {
		return nil, user.pass.Explain(err)
	}
	b := backend.NewConn(nc, res, server, srv.cfg.WriteTimeout)
	login := params(user)
	if res.OriginRefused {
		login.Origin = netip.AddrPort{}
	}
	check := func(batch *backend.Batch) { srv.checkLogin(batch, login) }
	if err := during(ctx, b, func() error { return b.Begin(login, check, srv.cfg.Dialer.Timeout) }); err != nil {
		b.Leave()
		return nil, err
	}
	return b, nil
}

func accessDenied(err error) bool {
	e, ok := errors.AsType[*packet.Error](err)
	return ok && e.Code == packet.CodeAccessDenied
}

// loginParams returns a user's login to a server, without the options that a client negotiates.
func (srv *Server) loginParams(user User) backend.Login {
	p := accountOf(user)
	if user.pass != nil {
		p.Check, user.from = user.pass.Check, user.pass.Origin
	}
	if g, ok := srv.cfg.Directory.LookupGroup(user.HostGroup); ok {
		p.TLS = g.TLS
		if g.ClientAddress {
			p.Origin, p.OriginOptional = user.from, g.AddressOptional
		}
	}
	return p
}
