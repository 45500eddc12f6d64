//go:build !linux || portable

package stream

import (
	"errors"
	"io"
	"net"
	"os"
	"time"
)

// glance is how long quiet waits. Package net tries no read once its deadline has passed.
const glance = 500 * time.Microsecond

func limitUnsent(*net.TCPConn) {}

// quiet reports whether the connection is open and has nothing to read. It clears the read deadline.
func quiet(tcp *net.TCPConn) bool {
	tcp.SetReadDeadline(time.Now().Add(glance))
	defer tcp.SetReadDeadline(time.Time{})
	_, err := tcp.Read(make([]byte, 1))
	return errors.Is(err, os.ErrDeadlineExceeded)
}

// unread returns 0, which means unknown.
func unread(*net.TCPConn) int { return 0 }

// intake reads a socket. It holds a buffer while it waits.
type intake struct {
	conn io.Reader
	most uintptr
}

func newIntake(conn io.Reader, most uintptr) (*intake, error) { return &intake{conn, most}, nil }

// read returns a buffer with n bytes after its headroom. The caller puts the buffer back.
func (in *intake) read() (buf *buffer, n int, err error) {
	buf = buffers.Get().(*buffer)
	if n, err = in.conn.Read(buf[headroom : headroom+in.most]); n > 0 {
		return buf, n, nil
	}
	buffers.Put(buf)
	if err == nil { // an empty datagram
		err = io.EOF
	}
	return nil, 0, err
}
