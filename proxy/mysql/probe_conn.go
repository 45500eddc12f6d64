package mysql

import (
	"context"
	"net"
	"time"

	"github.com/zerokeeper/zero/proxy/mysql/internal/link"
)

// ProbeConn is the connection of a successful probe, kept for further ones: see [Dialer.Keep]. One goroutine uses it at a time.
type ProbeConn struct{ conn net.Conn }

// Probe pings the server and asks for its identity. After an error the caller must close the connection.
func (c *ProbeConn) Probe(ctx context.Context) (Identity, error) {
	defer context.AfterFunc(ctx, func() { _ = c.conn.Close() })()
	l := link.Link{Net: c.conn, WriteTimeout: time.Minute}
	defer l.Drop()
	if err := ping(&l); err != nil {
		return Identity{}, err
	}
	return identify(&l)
}

// Close logs out.
func (c *ProbeConn) Close() {
	l := link.Link{Net: c.conn, WriteTimeout: time.Second}
	defer l.Drop()
	l.Quit()
	_ = c.conn.Close() // the server may have closed it first
}
