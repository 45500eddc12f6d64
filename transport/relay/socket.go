package relay

import (
	"errors"
	"io"
	"net"
	"sync"
	"syscall"
)

// Conn is a TCP connection, such as a *net.TCPConn. A relay uses its descriptor, and bypasses its Read and Write.
type Conn interface {
	io.ReadWriteCloser
	CloseWrite() error
	syscall.Conn
	SetLinger(seconds int) error
}

// socket reads and writes with direct system calls.
type socket struct {
	Conn
	raw      syscall.RawConn
	in, out  transfer
	parked   parked
	lateAcks bool // until the first answer; see DialTCP

	sending sync.Mutex // held during each system call that writes
	resets
}

// resets remembers a reset. The kernel reports a reset once. If a write gets the report, the next read looks like a clean end.
type resets struct{ seen bool }

func (r *resets) afterWrite(err error) {
	if err != nil && err != syscall.EAGAIN && err != syscall.EPIPE { // EPIPE: the peer's FIN came first
		r.seen = true
	}
}

// afterRead leaves io.EOF only for the peer's FIN.
func (r *resets) afterRead(err error) error {
	if err == io.EOF && r.seen {
		return syscall.ECONNRESET
	}
	return err
}

// transfer is a system call in flight.
type transfer struct {
	sync.Mutex
	bytes []byte
	n     int
	err   error
	try   func(fd uintptr) (done bool) // made once, to avoid an allocation for each call
}

// Direct gives a TCP connection a cheaper Read and Write. Direct returns other connections unchanged.
func Direct(c net.Conn) net.Conn {
	if tcp, ok := c.(Conn); ok {
		return direct{socketOf(tcp), addressed{c}}
	}
	return c
}

// direct is a socket with the addresses and deadlines of its connection. The deeper field loses for shared methods.
type direct struct {
	*socket
	addressed
}

type addressed struct{ net.Conn }

func (d direct) Close() error { return d.socket.Close() }

func socketOf(c Conn) *socket {
	switch c := c.(type) {
	case *socket:
		return c
	case direct:
		return c.socket
	}
	s := &socket{Conn: c}
	s.raw, _ = c.SyscallConn() // fails only for a nil connection
	s.in.try, s.out.try = s.tryRead, s.tryWrite
	return s
}

// KeepAlive makes a socket find a vanished peer in a minute.
func KeepAlive(raw syscall.RawConn) (err error) {
	failed := raw.Control(func(fd uintptr) { err = descriptor(fd).keepAlive() })
	return errors.Join(failed, err)
}

// Reset closes c. The peer of a TCP connection sees an error instead of a clean end.
func Reset(c io.Closer) {
	if c, ok := c.(Conn); ok {
		Unfinished(c)
	}
	_ = c.Close()
}

// Unfinished makes every close of c a reset, until [Finished]. Otherwise the kernel sends a FIN when this process
// dies, and the peer takes a part of the stream for the whole.
func Unfinished(c Conn) { _ = c.SetLinger(0) } // fails only on a closed connection

// Finished lets c close cleanly again. The caller has written its last byte.
func Finished(c Conn) { _ = c.SetLinger(-1) }

// Read implements net.Conn.
func (s *socket) Read(b []byte) (int, error) {
	if len(b) == 0 {
		return 0, nil
	}
	s.in.Lock()
	defer s.in.Unlock()
	s.in.bytes = b
	err := s.raw.Read(s.in.try)
	s.in.bytes = nil
	if err != nil {
		return 0, err
	}
	return s.in.n, s.in.err
}

func (s *socket) tryRead(fd uintptr) bool {
	n, err := receive(fd, s.in.bytes)
	if n == 0 && err == nil {
		err = io.EOF
	}
	s.in.n, s.in.err = n, s.received(fd, err)
	return err != syscall.EAGAIN
}

// received follows each read. It ends the late ACKs, because a target with Nagle's algorithm would hold its next bytes for 40 ms.
func (s *socket) received(fd uintptr, err error) error {
	if err == nil && s.lateAcks {
		s.lateAcks = false
		descriptor(fd).quickAck(1)
	}
	if err != io.EOF {
		return err
	}
	s.sending.Lock()
	defer s.sending.Unlock()
	return s.afterRead(err)
}

// Write implements net.Conn.
func (s *socket) Write(b []byte) (n int, err error) {
	s.out.Lock()
	defer s.out.Unlock()
	for n < len(b) && err == nil {
		s.out.bytes = b[n:]
		if err = s.raw.Write(s.out.try); err == nil {
			n, err = n+s.out.n, s.out.err
		}
	}
	s.out.bytes = nil
	return n, err
}

func (s *socket) tryWrite(fd uintptr) bool {
	s.sending.Lock()
	defer s.sending.Unlock()
	s.out.n, s.out.err = send(fd, s.out.bytes, 0)
	s.afterWrite(s.out.err)
	return s.out.err != syscall.EAGAIN
}

// Copy moves bytes until the FIN of src, and reports each write to count. It closes nothing and has no timeout.
// Copy loses no bytes at a read deadline, so another call can continue.
func Copy(dst, src Conn, count func(n int)) (err error) {
	from, to, n := socketOf(src), socketOf(dst), 0
	var l load
	defer l.release()
	fill := func(fd uintptr) bool {
		err = from.received(fd, l.fill(fd, pipeSize))
		return err != syscall.EAGAIN
	}
	drain := func(fd uintptr) bool {
		to.sending.Lock()
		defer to.sending.Unlock()
		n, err = l.drain(fd, 0)
		to.afterWrite(err)
		return err != syscall.EAGAIN
	}
	for err == nil {
		var failed error
		if l.empty() {
			failed = from.raw.Read(fill)
		} else if failed = to.raw.Write(drain); failed == nil && count != nil {
			count(n)
		}
		if failed != nil {
			return failed
		}
	}
	if err == io.EOF {
		return nil
	}
	return err
}
