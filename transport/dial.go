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
	d, _, err := c.dial(ctx, address, meta.With(api.MetaConnectionType, connectionType))
	return d.Conn, err
}

// connect dials address and returns a connection, which the caller must serve.
func (c *Client) connect(ctx context.Context, address, connectionType string, cfg wire.Config) (connection, error) {
	var meta wire.Meta
	if connectionType != "" {
		meta = meta.With(api.MetaConnectionType, connectionType)
	}
	d, answer, err := c.dial(ctx, address, meta)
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
	return connection{inv, answer, d.Outdated}, nil
}

// dial connects to address and says Hello. Every error wraps ErrNotSent. A
// refusal also wraps an *api.Error.
func (c *Client) dial(ctx context.Context, address string, meta wire.Meta) (Dialled, api.HelloAnswer, error) {
	ctx, cancel := context.WithTimeout(ctx, c.cfg.DialTimeout)
	defer cancel()
	d, answer, err := c.open(ctx, address, meta)
	if err != nil {
		c.logRefusal(address, err)
		return Dialled{}, answer, fmt.Errorf("connect to %s: %w: %w", address, wire.ErrNotSent, err)
	}
	return d, answer, nil
}

func (c *Client) open(ctx context.Context, address string, meta wire.Meta) (Dialled, api.HelloAnswer, error) {
	d, err := c.reach(ctx, address)
	if err != nil {
		return Dialled{}, api.HelloAnswer{}, err
	}
	stop := context.AfterFunc(ctx, func() { d.Conn.Close() })
	answer, err := c.introduce(ctx, d, meta)
	if !stop() && err == nil {
		err = ctx.Err()
	}
	if err == nil {
		err = c.recognise(d, answer)
	}
	if err != nil {
		d.Conn.Close()
		return Dialled{}, answer, err
	}
	return d, answer, nil
}

// reach connects and does the TLS handshake, if any.
func (c *Client) reach(ctx context.Context, address string) (Dialled, error) {
	if c.cfg.DialPeer != nil {
		d, err := c.cfg.DialPeer(ctx, address)
		if _, refused := errors.AsType[*api.Error](err); refused {
			err = distrust{err}
		}
		return d, err
	}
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
func (c *Client) introduce(ctx context.Context, d Dialled, meta wire.Meta) (answer api.HelloAnswer, err error) {
	deadline, _ := ctx.Deadline()
	if err := d.Conn.SetDeadline(deadline); err != nil {
		return answer, err
	}
	hello := c.cfg.Hello
	if c.cfg.PlainHello != nil && TLSState(d.Conn) == nil {
		hello = *c.cfg.PlainHello
	}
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
