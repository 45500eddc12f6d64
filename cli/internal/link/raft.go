package link

import (
	"context"
	"crypto/tls"
	"io"
	"net"
	"sync/atomic"
	"time"

	"github.com/zerokeeper/zero/transport"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/wire"
)

// plainRaftGrace is how long an accepted plain Raft connection outlives the mode open. Its dialler replaces it meanwhile.
const plainRaftGrace = 2 * time.Second

// raftConn is a cluster.ProvedConn.
type raftConn struct {
	net.Conn
	network  Network
	peer     *api.Identity // nil: plain
	refusal  error         // of an accepted connection
	tried    bool          // a dialled connection began with a handshake
	port     *Port         // of an accepted connection
	expelled atomic.Bool
}

// DialRaft connects to a keeper for Raft.
func (n Network) DialRaft(ctx context.Context, address string) (net.Conn, error) {
	_, enrolled := n.Trust.Identity()
	d, err := n.dialAs(ctx, address, api.RoleKeeper, true)
	if err != nil {
		return nil, err
	}
	return &raftConn{Conn: d.Conn, network: n, peer: d.Peer, tried: enrolled}, nil
}

// Keeper returns the name that the peer has proved, or why the peer is refused now.
func (c *raftConn) Keeper() (string, error) {
	switch {
	case c.refusal != nil:
		return "", c.refusal
	case c.peer != nil:
		return c.peer.Name, c.network.Trust.Check(*c.peer)
	case c.network.mode() != api.TrustOpen:
		return "", errPlainKeeper
	}
	return "", nil
}

// Outdated reports whether a dialled connection must be replaced.
func (c *raftConn) Outdated() bool {
	_, err := c.Keeper()
	return err != nil || c.peer == nil && c.network.outgrown(c.tried)
}

// Read reports the end of an expelled connection as a hang-up, which Raft does not log as a fault.
func (c *raftConn) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	if err != nil && c.expelled.Load() {
		err = io.EOF
	}
	return n, err
}

// Close sends no TLS alert, which would wait for a peer that has stopped reading.
func (c *raftConn) Close() error {
	if c.port != nil {
		c.port.openConns.remove(c)
	}
	return c.socket().Close()
}

// SetLinger is that of net.TCPConn.
func (c *raftConn) SetLinger(seconds int) error {
	if tcp, ok := c.socket().(*net.TCPConn); ok {
		return tcp.SetLinger(seconds)
	}
	return nil
}

// socket returns the connection below TLS.
func (c *raftConn) socket() net.Conn {
	inner, _ := transport.Unwrap(c.Conn)
	if secured, ok := inner.(*tls.Conn); ok {
		return secured.NetConn()
	}
	return inner
}

// Raft returns the listener for Raft. Call it before Serve. The cluster refuses a connection whose Keeper fails.
func (p *Port) Raft() net.Listener { return raftListener{p.Match(transport.PrefixRaft), p} }

type raftListener struct {
	net.Listener
	port *Port
}

// Accept waits for a connection, and reads its certificate.
func (l raftListener) Accept() (net.Conn, error) {
	conn, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	c := &raftConn{Conn: conn, network: l.port.network, port: l.port}
	if state := transport.TLSState(conn); state != nil {
		id, err := c.network.Trust.Peer(state)
		if err == nil && id.Role != api.RoleKeeper {
			err = api.Errorf(api.Forbidden, "%s %s is no keeper, and may not speak Raft", id.Role, id.Name)
		}
		c.peer, c.refusal = &id, err
	}
	if _, err := c.Keeper(); err != nil {
		c.refusal = err
	} else {
		l.port.openConns.add(c, c.review)
	}
	return c, nil
}

// review closes an accepted connection that the roster no longer allows. Raft's reader notices that.
func (c *raftConn) review() {
	name, err := c.Keeper()
	if err == nil {
		return
	}
	grace := plainRaftGrace
	if c.peer != nil {
		grace = 0
		c.port.refusals.Log("Raft", wire.Principal{Role: api.RoleKeeper, ID: name, Identity: c.peer, Remote: c.RemoteAddr()}, err)
	}
	c.port.openConns.expire(c, grace, func() {
		c.expelled.Store(true)
		_ = c.Close() // it fails only if Raft has closed the connection
	})
}
