package ingress

import (
	"net"
	"net/netip"
	"sync/atomic"
	"time"

	"github.com/zerokeeper/zero/transport/wire"
)

// Conn is an accepted connection.
type Conn struct {
	*net.TCPConn
	// Host is the TLS server name or the HTTP host, in lower case and without a port or a final dot.
	// It is empty for HTTP/2, and for an HTTP head that is malformed or longer than 32 KiB.
	Host string
	// Arrived is the number of bytes that had arrived when the handler was chosen.
	Arrived int
	// Head is the first of those bytes, which are still unread. It holds the whole header of a frame.
	Head [wire.HeaderSize]byte

	peer
	server          *Server
	silent          bool // no byte had arrived at the accept; see relay.Silence
	settled, closed atomic.Bool
}

// Source returns the client's address, which a load balancer may have named. An IPv4 address is never mapped to IPv6.
func (c *Conn) Source() netip.AddrPort { return addrPort(c.RemoteAddr()) }

// peer is the other end of a connection. It is a type of its own, so that a Conn value has RemoteAddr too.
type peer struct {
	socket *net.TCPConn
	origin origin
}

// RemoteAddr is [Conn.Source] for [net.Conn].
func (p peer) RemoteAddr() net.Addr {
	if p.origin.source.IsValid() {
		return net.TCPAddrFromAddrPort(p.origin.source)
	}
	return p.socket.RemoteAddr()
}

// Local returns the address that the client has dialled, which may be a load balancer's.
func (c *Conn) Local() netip.AddrPort {
	if c.origin.source.IsValid() {
		return c.origin.local
	}
	return addrPort(c.LocalAddr())
}

// Established ends the handshake. The connection loses its deadline and can no longer be evicted.
func (c *Conn) Established() {
	c.endHandshake()
	_ = c.SetDeadline(time.Time{}) // fails only on a closed connection
}

// Retain makes [Server.Close] wait for work that outlives the handler, until release is called.
// Only the handler or retained work may call Retain.
func (c *Conn) Retain() (release func()) {
	c.server.workers.Add(1)
	return c.server.workers.Done
}

func (c *Conn) endHandshake() {
	if !c.settled.Swap(true) {
		c.server.mu.Lock()
		defer c.server.mu.Unlock()
		c.server.pending.Remove(c)
	}
}

// Close closes the connection and returns its descriptor to the budget. Further calls do nothing.
func (c *Conn) Close() error {
	if c.closed.Swap(true) {
		return nil
	}
	c.endHandshake()
	err := c.TCPConn.Close()
	c.server.release()
	return err
}
