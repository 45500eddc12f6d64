package mysql

import (
	"context"
	"net"
	"time"

	"github.com/zerokeeper/zero/proxy/mysql/internal/link"
)

// ProbeConn is the connection of a successful probe, kept for further ones: see [Dialer.Keep]. One goroutine uses it at a time.
type ProbeConn struct{ conn net.Conn }

// Probe asks the server for its identity, and pings one that does not tell. After an error the caller must close the connection.
func (c *ProbeConn) Probe(ctx context.Context) (Identity, error) {
	defer context.AfterFunc(ctx, func() { _ = c.conn.Close() })()
	l := link.Link{Net: c.conn, WriteTimeout: time.Minute}
	defer l.Drop()
	is, err := identify(&l)
	if err == nil && is == (Identity{}) { // the server has answered with an error
		err = ping(&l)
	}
	return is, err
}

// Close logs out.
func (c *ProbeConn) Close() {
	l := link.Link{Net: c.conn, WriteTimeout: time.Second}
	defer l.Drop()
	l.Quit()
	_ = c.conn.Close() // the server may have closed it first
}
