package relay

import (
	"errors"
	"io"
	"net"
	"sync"
	"syscall"
	"time"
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
	lateAcks bool // until the first answer; see DialTCP

	// The kernel reports a reset once. If a write gets the report, the next read looks like a clean end.
	sending  sync.Mutex // held during each system call that writes
	wasReset bool
}

// transfer is a system call in flight.
type transfer struct {
	sync.Mutex
	load
	n   int
	err error
	try func(fd uintptr) (done bool) // made once, to avoid an allocation for each call
}

// load is bytes on their way: in a pipe, or else in memory.
type load struct {
	bytes []byte
	flags int // for sending bytes
	pipe  *pipe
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

// probeEvery is the silence before each keep-alive probe.
const probeEvery = 15 * time.Second

// KeepAlive makes a socket find a vanished peer in a minute. Connections inherit the setting from their listener.
func KeepAlive(raw syscall.RawConn) (err error) {
	failed := raw.Control(func(fd uintptr) {
		err = errors.Join(
			syscall.SetsockoptInt(int(fd), syscall.SOL_SOCKET, syscall.SO_KEEPALIVE, 1),
			syscall.SetsockoptInt(int(fd), syscall.IPPROTO_TCP, syscall.TCP_KEEPIDLE, int(probeEvery.Seconds())),
			syscall.SetsockoptInt(int(fd), syscall.IPPROTO_TCP, syscall.TCP_KEEPINTVL, int(probeEvery.Seconds())),
			syscall.SetsockoptInt(int(fd), syscall.IPPROTO_TCP, syscall.TCP_KEEPCNT, 3))
	})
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
	if s.in.n, s.in.err = s.receive(fd, s.in.bytes); s.in.err == nil {
		s.acknowledge(fd)
	}
	return s.in.err != syscall.EAGAIN
}

// acknowledge ends the late ACKs after a read. A target with Nagle's algorithm would hold its next bytes for 40 ms.
func (s *socket) acknowledge(fd uintptr) {
	if s.lateAcks {
		s.lateAcks = false
		quickAck(fd, 1)
	}
}

// receive reads once. It returns io.EOF only after the peer's FIN.
func (s *socket) receive(fd uintptr, b []byte) (int, error) {
	n, err := receive(fd, b)
	if n > 0 || err != nil {
		return n, err
	}
	s.sending.Lock()
	defer s.sending.Unlock()
	if s.wasReset {
		return 0, syscall.ECONNRESET
	}
	return 0, io.EOF
}

// Write implements net.Conn.
func (s *socket) Write(b []byte) (n int, err error) {
	s.out.Lock()
	defer s.out.Unlock()
	for n < len(b) && err == nil {
		var m int
		m, err = s.writeSome(load{bytes: b[n:]})
		n += m
	}
	return n, err
}

// writeSome waits until the kernel takes a part of l. The caller must be the only writer.
func (s *socket) writeSome(l load) (int, error) {
	s.out.load = l
	err := s.raw.Write(s.out.try)
	s.out.load = load{}
	if err != nil {
		return 0, err
	}
	return s.out.n, s.out.err
}

func (s *socket) tryWrite(fd uintptr) bool {
	s.sending.Lock()
	defer s.sending.Unlock()
	if s.out.pipe != nil {
		s.out.n, s.out.err = s.out.pipe.drain(fd)
	} else {
		s.out.n, s.out.err = send(fd, s.out.bytes, s.out.flags)
	}
	if s.out.err == syscall.EAGAIN {
		return false
	}
	if s.out.err != nil && s.out.err != syscall.EPIPE { // EPIPE: the peer's FIN came first
		s.wasReset = true
	}
	return true
}
