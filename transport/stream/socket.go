package stream

import (
	"errors"
	"io"
	"net"
	"os"
	"sync"
	"syscall"
	"time"

	"github.com/zerokeeper/zero/transport/relay"
)

const (
	// copySize is the most payload that one write copies. With its header, the chunk fills 16 TLS records.
	copySize = 256<<10 - headSize
)

// buffer has room for a copied chunk and the overhead of TLS. An idle stream holds none.
type buffer [copySize + 8<<10]byte

var buffers = sync.Pool{New: func() any { return new(buffer) }}

// socket is a TCP connection that can gather several TLS records into one system call.
type socket struct {
	net.Conn
	tcp     *net.TCPConn
	records records // unused before Conn.splitRecords

	mu       sync.Mutex // crypto/tls also writes from Read
	gathered []byte     // not nil while gathering
}

// Socket prepares an accepted connection for Accept. A TLS server goes on top of the result.
func Socket(tcp *net.TCPConn) net.Conn {
	limitUnsent(tcp)
	return &socket{Conn: relay.Direct(tcp), tcp: tcp}
}

func (s *socket) Read(b []byte) (int, error) {
	if s.records.in != nil {
		return s.records.Read(b)
	}
	return s.Conn.Read(b)
}

func (s *socket) Write(b []byte) (int, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.gathered == nil {
		return s.Conn.Write(b)
	}
	s.gathered = append(s.gathered, b...)
	return len(b), nil
}

// gather writes b to the TLS connection above s, and sends all its records at once.
func (s *socket) gather(above io.Writer, b []byte) error {
	buf := buffers.Get().(*buffer)
	defer buffers.Put(buf)
	s.mu.Lock()
	s.gathered = buf[:0]
	s.mu.Unlock()
	_, err := above.Write(b)
	s.mu.Lock()
	defer s.mu.Unlock()
	if err == nil {
		_, err = s.Conn.Write(s.gathered)
	}
	s.gathered = nil
	return err
}

// control runs f with the descriptor, unless the connection is closed.
func control(tcp *net.TCPConn, f func(fd uintptr)) {
	if raw, err := tcp.SyscallConn(); err == nil {
		_ = raw.Control(f) // fails only on a closed connection
	}
}

// connected reports whether the kernel still has a peer for the connection.
func connected(tcp *net.TCPConn) (yes bool) {
	control(tcp, func(fd uintptr) { yes = succeeds(syscall.Getpeername, fd) })
	return yes
}

// succeeds converts fd to the system's type of descriptors.
func succeeds[FD ~int | ~uintptr](call func(FD) (syscall.Sockaddr, error), fd uintptr) bool {
	_, err := call(FD(fd))
	return err == nil
}

// headroom is the space before the bytes of an intake: for an accept chunk and the header of a data chunk.
const headroom = 2 * headSize

// firstWait is how long an open or an accept waits for data to travel with.
const firstWait = time.Millisecond

// ReadFirst returns what a new connection sends within a millisecond, for Pool.Open. It clears the read deadline.
func ReadFirst(tcp *net.TCPConn) ([]byte, error) {
	in, err := newIntake(tcp, 8<<10)
	if err != nil {
		return nil, err
	}
	buf, n, err := in.readSoon(tcp)
	if buf == nil {
		return nil, err
	}
	defer buffers.Put(buf)
	return append([]byte(nil), buf[headroom:headroom+n]...), nil
}

// readSoon is read, but returns no buffer and no error at the end of the input or after firstWait.
func (in *intake) readSoon(tcp *net.TCPConn) (*buffer, int, error) {
	tcp.SetReadDeadline(time.Now().Add(firstWait))
	buf, n, err := in.read()
	tcp.SetReadDeadline(time.Time{})
	if err == io.EOF || errors.Is(err, os.ErrDeadlineExceeded) {
		err = nil
	}
	return buf, n, err
}
