package daemon

import (
	"bufio"
	"context"
	"crypto/tls"
	"net"
	"net/http"
	"net/netip"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/zerokeeper/zero/transport/newcomers"
)

// tlsHandshake is the first byte of TLS, and of no HTTP method.
const tlsHandshake = 0x16

// httpListener bounds the HTTP port's connections, and serves TLS beside plain. A full port closes a connection that has shown
// no token, of the source with the most. So no source can keep probes out.
type httpListener struct {
	net.Listener
	tls       *tls.Config // nil: plain only
	log       hclog.Logger
	most      int
	perSource int // without a token; this host is exempt
	patience  time.Duration

	mu        sync.Mutex
	open      int
	strangers newcomers.List[*httpConn]
	from      map[netip.Addr]int // how many strangers each source has
}

// Accept implements net.Listener.
func (l *httpListener) Accept() (net.Conn, error) {
	for {
		raw, err := l.Listener.Accept()
		if err != nil {
			return nil, err
		}
		c := &httpConn{Conn: raw, listener: l, source: newcomers.Source(raw.RemoteAddr())}
		evicted, ok := l.admit(c)
		if evicted != nil {
			_ = evicted.Close() // its reader sees the failure
		}
		if ok {
			return c, nil
		}
		l.log.Warn("refused a connection to the HTTP port: its source or the port has too many", "from", raw.RemoteAddr().String())
		_ = raw.Close() // nothing was read or written
	}
}

func (l *httpListener) admit(c *httpConn) (evicted *httpConn, ok bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if tcp, _ := c.RemoteAddr().(*net.TCPAddr); l.from[c.source] >= l.perSource && (tcp == nil || !tcp.IP.IsLoopback()) {
		return nil, false
	}
	if l.open >= l.most {
		if evicted, ok = l.strangers.YieldTo(c.source, l.patience); !ok {
			return nil, false
		}
	}
	if l.from == nil {
		l.from = map[netip.Addr]int{}
	}
	l.open++
	l.from[c.source]++
	l.strangers.AddFrom(c, c.source)
	return evicted, true
}

// httpConn is a connection of the HTTP port. Its first Read looks for TLS, so that the deadline of the request's header
// also bounds the handshake.
type httpConn struct {
	net.Conn
	listener *httpListener
	source   netip.Addr

	stream        net.Conn // plain or TLS; set by the first Read, which precedes every Write
	known, closed bool     // under the listener's lock
}

// peekedConn is a connection whose first bytes wait in a buffer.
type peekedConn struct {
	net.Conn
	in *bufio.Reader
}

func (p peekedConn) Read(b []byte) (int, error) { return p.in.Read(b) }

func (c *httpConn) Read(b []byte) (int, error) {
	if c.listener.tls == nil {
		return c.Conn.Read(b)
	}
	if c.stream == nil {
		in := bufio.NewReaderSize(c.Conn, 16)
		first, err := in.Peek(1)
		if err != nil {
			return 0, err
		}
		c.stream = (peekedConn{c.Conn, in})
		if first[0] == tlsHandshake {
			c.stream = tls.Server(c.stream, c.listener.tls)
		}
	}
	return c.stream.Read(b)
}

func (c *httpConn) Write(b []byte) (int, error) {
	if c.stream == nil {
		return c.Conn.Write(b)
	}
	return c.stream.Write(b)
}

func (c *httpConn) Close() error {
	c.authenticated() // it is no stranger any more either
	c.listener.mu.Lock()
	if !c.closed {
		c.closed = true
		c.listener.open--
	}
	c.listener.mu.Unlock()
	return c.Conn.Close()
}

func (c *httpConn) encrypted() bool {
	_, ok := c.stream.(*tls.Conn)
	return ok
}

// authenticated exempts the connection from eviction and from its source's limit.
func (c *httpConn) authenticated() {
	l := c.listener
	l.mu.Lock()
	defer l.mu.Unlock()
	if c.known {
		return
	}
	c.known = true
	l.strangers.Remove(c)
	if l.from[c.source]--; l.from[c.source] == 0 {
		delete(l.from, c.source)
	}
}

type connKey struct{}

// withConn is for http.Server.ConnContext.
func withConn(ctx context.Context, c net.Conn) context.Context {
	return context.WithValue(ctx, connKey{}, c)
}

func connOf(r *http.Request) *httpConn { return r.Context().Value(connKey{}).(*httpConn) }
