package transport

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"time"

	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/wire"
)

// Stream dials address with a Hello of type [wire.ConnectionListen] or
// [wire.ConnectionTarget], which carries meta. The returned connection carries
// raw bytes.
func (c *Client) Stream(ctx context.Context, address, connectionType string, meta wire.Meta) (net.Conn, error) {
	d, _, err := c.dial(ctx, route{address: address}, greeting{meta: meta.With(api.MetaConnectionType, connectionType)})
	return d.Conn, err
}

// greeting is what one connection adds to the client's Hello.
type greeting struct {
	meta     wire.Meta
	overlaps bool // as in api.HelloRequest
}

// greeted is a connection whose Hello was accepted.
type greeted struct {
	Dialled
	roundTrip time.Duration // of the Hello
}

// connect returns a new connection, which the caller must serve.
func (c *Client) connect(ctx context.Context, r route, g greeting, cfg wire.Config) (connection, error) {
	connectionType := g.meta.Get(api.MetaConnectionType)
	d, answer, err := c.dial(ctx, r, g)
	if err != nil {
		return connection{}, err
	}
	p := wire.Principal{Role: api.RoleKeeper, ID: answer.MemberID, ConnectionType: connectionType, Remote: d.Conn.RemoteAddr(), TLS: TLSState(d.Conn)}
	if d.Peer != nil {
		p.Role, p.Identity, p.Auth = d.Peer.Role, d.Peer, "tls"
	}
	inv, err := wire.NewInvoker(d.Conn, p, cfg)
	if err != nil {
		d.Conn.Close()
		return connection{}, err
	}
	return connection{inv, answer, d.Outdated, d.roundTrip}, nil
}

// dial connects and says Hello. Every error wraps ErrNotSent. A
// refusal also wraps an *api.Error.
func (c *Client) dial(ctx context.Context, r route, g greeting) (greeted, api.HelloAnswer, error) {
	ctx, cancel := context.WithTimeout(ctx, c.cfg.DialTimeout)
	defer cancel()
	d, answer, err := c.open(ctx, r, g)
	if err != nil {
		c.logRefusal(r.address, err)
		return greeted{}, answer, fmt.Errorf("connect to %s: %w: %w", r.address, wire.ErrNotSent, err)
	}
	return d, answer, nil
}

func (c *Client) open(ctx context.Context, r route, g greeting) (greeted, api.HelloAnswer, error) {
	d, err := c.reach(ctx, r)
	if err != nil {
		return greeted{}, api.HelloAnswer{}, err
	}
	stop := context.AfterFunc(ctx, func() { d.Conn.Close() })
	began := time.Now()
	answer, err := c.introduce(ctx, d, g)
	if !stop() && err == nil {
		err = ctx.Err()
	}
	if err == nil {
		err = c.recognise(d, answer)
	}
	if err != nil {
		d.Conn.Close()
		return greeted{}, answer, err
	}
	return greeted{d, time.Since(began)}, answer, nil
}

// reach connects and does the TLS handshake, if any.
func (c *Client) reach(ctx context.Context, r route) (d Dialled, err error) {
	switch {
	case r.via != nil:
		d, err = c.dialVia(ctx, r)
	case c.cfg.DialPeer != nil:
		d, err = c.cfg.DialPeer(ctx, r.address)
	default:
		return c.dialUnproved(ctx, r.address)
	}
	if _, refused := errors.AsType[*api.Error](err); refused {
		err = distrust{err}
	}
	return d, err
}

// dialUnproved connects with Dial and TLS of the configuration.
func (c *Client) dialUnproved(ctx context.Context, address string) (Dialled, error) {
	conn, err := c.cfg.Dial(ctx, "tcp", address)
	if err != nil || c.cfg.TLS == nil {
		return Dialled{Conn: conn}, err
	}
	cfg := c.cfg.TLS
	if cfg.ServerName == "" {
		cfg = cfg.Clone()
		if cfg.ServerName, _, err = net.SplitHostPort(address); err != nil {
			conn.Close()
			return Dialled{}, err
		}
	}
	secure := tls.Client(conn, cfg)
	if err := secure.HandshakeContext(ctx); err != nil {
		conn.Close()
		return Dialled{}, fmt.Errorf("TLS handshake: %w", err)
	}
	return Dialled{Conn: secure}, nil
}

// introduce says Hello within ctx's deadline.
func (c *Client) introduce(ctx context.Context, d Dialled, g greeting) (answer api.HelloAnswer, err error) {
	deadline, _ := ctx.Deadline()
	if err := d.Conn.SetDeadline(deadline); err != nil {
		return answer, err
	}
	hello := c.cfg.Hello
	if c.cfg.PlainHello != nil && TLSState(d.Conn) == nil {
		hello = *c.cfg.PlainHello
	}
	hello.Overlaps = g.overlaps
	meta := g.meta
	if d.Peer == nil && c.cfg.Token != nil {
		token, err := c.cfg.Token()
		if err != nil {
			return answer, fmt.Errorf("token: %w", err)
		}
		meta = meta.With(api.MetaToken, token)
	}
	if answer, err = sayHello(d.Conn, hello, meta); refusesTrust(err) {
		err = distrust{err}
	}
	if err != nil {
		return answer, fmt.Errorf("hello: %w", err)
	}
	return answer, d.Conn.SetDeadline(time.Time{})
}
