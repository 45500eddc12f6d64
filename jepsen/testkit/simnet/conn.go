package simnet

import (
	"errors"
	"io"
	"net"
	"sync/atomic"
	"time"
)

// Link decides when the bytes of one direction arrive.
type Link interface {
	// Blocked reports whether bytes wait, as in a partition. Call Conn.LinksChanged when the answer changes.
	Blocked() bool
	// Transit returns how long a write occupies the connection, and how long it then travels.
	Transit(bytes int) (sending, delay time.Duration)
}

// Conn is one end of a connection in memory. Its errors have the types of a TCP connection's.
type Conn struct {
	in, out       *half
	local, remote net.Addr
	closed        atomic.Bool
}

// Pipe returns both ends of a connection, for a network with its own faults.
func Pipe(from, to net.Addr, there, back Link) (near, far *Conn) {
	out, in := newHalf(there), newHalf(back)
	return &Conn{in: in, out: out, local: from, remote: to}, &Conn{in: out, out: in, local: to, remote: from}
}

// Read implements net.Conn.
func (c *Conn) Read(p []byte) (int, error) {
	n, err := c.in.read(p)
	return n, c.wrap("read", err)
}

// Write implements net.Conn. It fails as soon as the peer has closed, where TCP accepts one more write.
func (c *Conn) Write(p []byte) (int, error) {
	n, err := c.out.write(p)
	return n, c.wrap("write", err)
}

func (c *Conn) wrap(op string, err error) error {
	if err == nil || errors.Is(err, io.EOF) {
		return err
	}
	return &net.OpError{Op: op, Net: "tcp", Source: c.local, Addr: c.remote, Err: err}
}

// LocalAddr implements net.Conn.
func (c *Conn) LocalAddr() net.Addr { return c.local }

// RemoteAddr implements net.Conn.
func (c *Conn) RemoteAddr() net.Addr { return c.remote }

// SetReadDeadline implements net.Conn.
func (c *Conn) SetReadDeadline(t time.Time) error { c.in.setReadDeadline(t); return nil }

// SetWriteDeadline implements net.Conn.
func (c *Conn) SetWriteDeadline(t time.Time) error { c.out.setWriteDeadline(t); return nil }

// SetDeadline implements net.Conn.
func (c *Conn) SetDeadline(t time.Time) error {
	return errors.Join(c.SetReadDeadline(t), c.SetWriteDeadline(t))
}

// CloseWrite ends the outgoing direction: the peer reads what was written, and then EOF.
func (c *Conn) CloseWrite() error { c.out.closeWrite(); return nil }

// Close ends both directions. What was written still arrives.
func (c *Conn) Close() error {
	if c.closed.Swap(true) {
		return c.wrap("close", net.ErrClosed)
	}
	c.in.closeRead()
	return c.CloseWrite()
}

// Reset loses the unread bytes, and gives both ends ECONNRESET.
func (c *Conn) Reset() { c.in.reset(); c.out.reset() }

// Crash ends the connection as the death of this end's process does. The peer's writes fail, and it reads what was sent and then EOF.
func (c *Conn) Crash() { c.in.reset(); c.out.closeWrite() }

// Ended reports whether the connection was reset, or closed at both ends.
func (c *Conn) Ended() bool { return c.in.ended() && c.out.ended() }

// LinksChanged makes a waiting Read or Write ask its Link again.
func (c *Conn) LinksChanged() { poke(c.in.readable); poke(c.out.writable) }
