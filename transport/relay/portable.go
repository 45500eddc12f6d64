//go:build !linux || portable

package relay

import (
	"context"
	"io"
	"net"
)

// Join relays until both directions have ended, and closes both sockets. After an error, a timeout or the end
// of ctx, Join resets both sockets and returns the cause.
func Join(ctx context.Context, client, target Conn, o Options) error {
	return JoinSecure(ctx, client, target, o)
}

// Direct returns c unchanged.
func Direct(c net.Conn) net.Conn { return c }

// Park calls resume at once in a new goroutine, so the reader does its own waiting.
func Park(_ net.Conn, resume func()) { go resume() }

// Copy moves bytes until the FIN of src, and reports each write to count. It closes nothing and has no timeout.
// Copy loses no bytes at a read deadline, so another call can continue.
func Copy(dst, src Conn, count func(n int)) error {
	_, err := io.Copy(counted{dst, count}, struct{ io.Reader }{src})
	return err
}

type counted struct {
	to    io.Writer
	count func(n int) // may be nil
}

func (c counted) Write(b []byte) (int, error) {
	n, err := c.to.Write(b)
	if c.count != nil {
		c.count(n)
	}
	return n, err
}

// probe enables keep-alive. That fails only on a closed socket, whose first read fails too.
func probe(c Conn) {
	if tcp, ok := c.(*net.TCPConn); ok {
		_ = tcp.SetKeepAliveConfig(net.KeepAliveConfig{Enable: true, Idle: probeEvery, Interval: probeEvery, Count: 3})
	}
}

func noticingResets(c io.ReadWriter) io.ReadWriter { return c }
