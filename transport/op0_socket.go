package transport

import (
	"crypto/tls"
	"errors"
	"net"
	"os"
	"syscall"
	"time"
)

// polledTLS lets the poller use a TLS connection without blocking. It stands in for the socket below that connection.
// crypto/tls survives a temporary error of a read, but no error of a write. So Write keeps what the socket does not take.
type polledTLS struct {
	net.Conn // the closed socket, for its addresses
	secure   *tls.Conn
	below    *readAhead // the Conn of secure
	fd       int
	drained  bool   // the socket had no more bytes at the last read
	unsent   []byte // bytes of TLS records that the socket has not taken yet
}

// pollable returns the socket of conn, or nil if the poller cannot use conn. records is nil without TLS.
func pollable(conn net.Conn) (socket *net.TCPConn, records *polledTLS) {
	inner, unread := Unwrap(conn)
	if secure, ok := inner.(*tls.Conn); ok && len(unread) == 0 {
		below, ok := secure.NetConn().(*readAhead)
		if !ok {
			return nil, nil
		}
		records = &polledTLS{secure: secure, below: below}
		inner, unread = Unwrap(below)
	}
	if len(unread) > 0 {
		return nil, nil
	}
	socket, _ = inner.(*net.TCPConn)
	return socket, records
}

// holdsRecords reports whether TLS has read a request from the socket already. epoll would not announce that request.
func (a *op0Conn) holdsRecords() (bool, error) {
	now := time.Now()
	if err := a.conn.SetReadDeadline(now.Add(-time.Second)); err != nil {
		return false, err
	}
	_, err := a.in.Peek(1)
	if err != nil && !errors.Is(err, os.ErrDeadlineExceeded) {
		return false, err
	}
	return err == nil, a.conn.SetReadDeadline(now.Add(a.cfg.FrameTimeout))
}

// Read reads the socket, and fails with EAGAIN where it would wait.
func (t *polledTLS) Read(b []byte) (int, error) {
	if t.drained {
		return 0, syscall.EAGAIN
	}
	n, err := readFD(t.fd, b)
	t.drained = n < len(b)
	return n, err
}

// Write never waits.
func (t *polledTLS) Write(b []byte) (sent int, err error) {
	if len(t.unsent) == 0 {
		if sent, err = writeFD(t.fd, b); err != nil {
			return sent, err
		}
	}
	t.unsent = append(t.unsent, b[sent:]...)
	return len(b), nil
}

// SetWriteDeadline has nothing to bound. TLS calls it before an alert.
func (t *polledTLS) SetWriteDeadline(time.Time) error { return nil }

// read decrypts what has arrived, as far as it fits into room. It may return bytes together with an error.
func (t *polledTLS) read(room []byte) (n int, err error) {
	t.drained = false
	for n < len(room) && err == nil {
		var more int
		more, err = t.secure.Read(room[n:])
		n += more
	}
	if n > 0 && err == syscall.EAGAIN {
		err = nil
	}
	return n, err
}

// flush sends the kept records, once the connection's goroutine has the socket again.
func (t *polledTLS) flush(timeout time.Duration) error {
	if len(t.unsent) == 0 {
		return nil
	}
	if err := t.below.SetWriteDeadline(time.Now().Add(timeout)); err != nil {
		return err
	}
	_, err := t.below.Write(t.unsent)
	return err
}

// read takes what has arrived. EAGAIN means nothing has.
func (c *polledConn) read(room []byte) (int, error) {
	if c.records == nil {
		return readFD(c.fd, room)
	}
	n, err := c.records.read(room)
	if n > 0 && err != nil {
		c.state.Store(connBusyAgain) // TLS repeats the error at the next read, and no event may announce it
		return n, nil
	}
	return n, err
}

// write sends an answer without waiting. Unless done, the connection's goroutine must send unsent and the kept records.
func (c *polledConn) write(answer []byte) (unsent []byte, done bool, err error) {
	if c.records == nil {
		sent, err := writeFD(c.fd, answer)
		return answer[sent:], sent == len(answer), err
	}
	_, err = c.records.secure.Write(answer)
	return nil, len(c.records.unsent) == 0, err
}
