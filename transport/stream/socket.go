package stream

import (
	"errors"
	"io"
	"net"
	"os"
	"sync"
	"syscall"
	"time"
	"unsafe"

	"github.com/zerokeeper/zero/transport/relay"
)

const (
	// copySize is the most payload that one write copies. With its header, the chunk fills 16 TLS records.
	copySize = 256<<10 - headSize
	// maxUnsent bounds the bytes that a connection queues in the kernel, besides those in flight. The kernel's default
	// lets megabytes wait at each hop. They leave the processor's cache, and delay a seal and a reset.
	maxUnsent = 256 << 10

	notSentLowWater = 25 // TCP_NOTSENT_LOWAT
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
	control(tcp, func(fd uintptr) {
		_ = syscall.SetsockoptInt(int(fd), syscall.IPPROTO_TCP, notSentLowWater, maxUnsent) // a failure costs only time
	})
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

// quiet reports whether the connection is open and has nothing to read.
func quiet(tcp *net.TCPConn) (yes bool) {
	control(tcp, func(fd uintptr) {
		var b byte
		_, _, errno := syscall.RawSyscall(syscall.SYS_READ, fd, uintptr(unsafe.Pointer(&b)), 1)
		yes = errno == syscall.EAGAIN
	})
	return yes
}

// connected reports whether the kernel still has a peer for the connection.
func connected(tcp *net.TCPConn) (yes bool) {
	control(tcp, func(fd uintptr) {
		_, err := syscall.Getpeername(int(fd))
		yes = err == nil
	})
	return yes
}

// unread returns the number of bytes that wait in the kernel, or 0 if that is unknown.
func unread(tcp *net.TCPConn) int {
	var n int32
	control(tcp, func(fd uintptr) {
		syscall.RawSyscall(syscall.SYS_IOCTL, fd, syscall.TIOCINQ, uintptr(unsafe.Pointer(&n)))
	})
	return int(n)
}

// intake reads a socket, and holds no buffer while it waits.
type intake struct {
	raw   syscall.RawConn
	step  func(fd uintptr) bool // built once, to avoid allocating a closure per read
	buf   *buffer
	n     uintptr
	errno syscall.Errno
}

// headroom is the space before the bytes of an intake: for an accept chunk and the header of a data chunk.
const headroom = 2 * headSize

func newIntake(conn syscall.Conn, most uintptr) (*intake, error) {
	raw, err := conn.SyscallConn()
	in := &intake{raw: raw}
	in.step = func(fd uintptr) bool {
		buf := buffers.Get().(*buffer)
		for in.errno = syscall.EINTR; in.errno == syscall.EINTR; {
			in.n, _, in.errno = syscall.RawSyscall(syscall.SYS_READ, fd, uintptr(unsafe.Pointer(&buf[headroom])), most)
		}
		if in.errno == 0 && in.n > 0 {
			in.buf = buf
		} else {
			buffers.Put(buf)
		}
		return in.errno != syscall.EAGAIN
	}
	return in, err
}

// read returns a buffer with n bytes after its headroom. The caller puts the buffer back.
func (in *intake) read() (buf *buffer, n int, err error) {
	switch err := in.raw.Read(in.step); {
	case err != nil:
		return nil, 0, err
	case in.errno != 0:
		return nil, 0, os.NewSyscallError("read", in.errno)
	case in.n == 0:
		return nil, 0, io.EOF
	}
	buf, in.buf = in.buf, nil
	return buf, int(in.n), nil
}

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
