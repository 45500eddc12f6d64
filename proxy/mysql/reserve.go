package mysql

import (
	"context"
	"errors"

	"github.com/zerokeeper/zero/proxy/gate"
	"github.com/zerokeeper/zero/proxy/mysql/internal/backend"
	"github.com/zerokeeper/zero/proxy/mysql/internal/reserve"
	"github.com/zerokeeper/zero/proxy/mysql/packet"
)

// openAs opens a connection that serves a client, unless it would take from the server's reserve. It replays no state.
func (srv *Server) openAs(ctx context.Context, server gate.Primary, user User, need reserve.Need, params func(User) backend.Login) (*backend.Conn, error) {
	group, _ := srv.cfg.Directory.LookupGroup(user.HostGroup)
	if group.User == "" { // no account to count with
		return srv.logInAs(ctx, server, user, params)
	}
	request := reserve.Request{Need: need, Go: srv.wg.Go, Timeout: srv.cfg.Dialer.Timeout,
		Count: func() (reserve.Count, error) { return counter{srv, server}.count(group, user) }}
	var b *backend.Conn
	err := srv.reserveOf(user.HostGroup, server.Address).Open(ctx, request, func() (id uint32, err error) {
		b, err = srv.logInAs(ctx, server, user, params)
		if err != nil {
			return 0, err
		}
		return b.ThreadID, nil
	})
	if err != nil && b != nil {
		b.Leave()
		return nil, err
	}
	return b, err
}

func (srv *Server) reserveOf(group, address string) *reserve.Server {
	name := poolName{group, address}
	srv.mu.Lock()
	defer srv.mu.Unlock()
	if srv.reserves == nil {
		srv.reserves = map[poolName]*reserve.Server{}
	}
	if srv.reserves[name] == nil {
		srv.reserves[name] = new(reserve.Server)
	}
	return srv.reserves[name]
}

// counter counts the connections of one server. It keeps no connection, because those of many proxies would fill the reserve.
type counter struct {
	srv    *Server
	server gate.Primary
}

// count tries the group's account and then the client's, so that a broken probe account locks no client out.
func (c counter) count(group Group, client User) (reserve.Count, error) {
	count, err := c.countAs(User{Name: group.User, Password: group.Password, HostGroup: group.Name})
	if err != nil {
		count, err = c.countAs(c.srv.account(client))
	}
	if codeOf(err) != 0 || errors.Is(err, packet.ErrMalformed) || errors.Is(err, backend.ErrUnsupported) {
		c.srv.cfg.Logger.Debug("a server refuses to count its connections", "address", c.server.Address, "error", err) // the probes report the account
		return reserve.Unlimited, nil
	}
	return count, err
}

func (c counter) countAs(user User) (count reserve.Count, err error) {
	srv := c.srv
	nc, res, err := srv.cfg.Dialer.dial(srv.ctx, c.server.Address, srv.loginParams(user))
	if codeOf(err) == packet.CodeConCount {
		return reserve.Count{}, nil
	} else if err != nil {
		return count, err
	}
	b := backend.NewConn(nc, res, c.server, srv.cfg.WriteTimeout)
	defer b.Leave()
	err = during(srv.ctx, b, func() (err error) {
		count, err = reserve.Read(b, srv.cfg.Dialer.Timeout)
		return err
	})
	return count, err
}
