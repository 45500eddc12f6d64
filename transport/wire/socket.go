package wire

import (
	"io"
	"net"
	"os"
	"runtime"
	"syscall"
)

// directMost limits the bytes of one direct call, which occupies a processor for tens of microseconds at this
// size.
const directMost = 64 * 1024

// socket reads and writes a TCP connection with direct system calls, which are cheaper than package net. It allows
// one reader and one writer.
type socket struct {
	*net.TCPConn
	raw     syscall.RawConn
	in, out transfer
}

// transfer is a system call in flight. step is built once, to avoid allocating a closure per call.
type transfer struct {
	b    []byte
	n    int
	err  error
	step func(fd uintptr) (done bool)
}

// direct wraps a TCP connection in a socket. It returns other connections (TLS, pipes) unchanged.
func direct(conn net.Conn) net.Conn {
	tcp, ok := conn.(*net.TCPConn)
	if !ok || runtime.GOOS == "windows" { // its sockets block
		return conn
	}
	raw, err := tcp.SyscallConn()
	if err != nil {
		return conn
	}
	s := &socket{TCPConn: tcp, raw: raw}
	s.in.step = func(fd uintptr) bool {
		s.in.n, s.in.err = again(syscall.Read, fd, s.in.b)
		return s.in.err != syscall.EAGAIN
	}
	s.out.step = func(fd uintptr) bool {
		if s.out.n, s.out.err = again(syscall.Write, fd, s.out.b); s.out.err == syscall.EAGAIN {
			s.out.err = nil
		}
		return true
	}
	return s
}

// Read implements net.Conn.
func (s *socket) Read(b []byte) (int, error) {
	if len(b) == 0 || len(b) > directMost {
		return s.TCPConn.Read(b)
	}
	n, err := s.call("read", &s.in, b, s.raw.Read)
	if n == 0 && err == nil {
		err = io.EOF
	}
	return n, err
}

// Write implements net.Conn.
func (s *socket) Write(b []byte) (int, error) {
	n := 0
	if len(b) <= directMost {
		var err error
		if n, err = s.writeNow(b); err != nil || n == len(b) {
			return n, err
		}
	}
	rest, err := s.TCPConn.Write(b[n:])
	return n + rest, err
}

// writeNow writes what the kernel takes at once, which may be nothing.
func (s *socket) writeNow(b []byte) (int, error) {
	return s.call("write", &s.out, b[:min(len(b), directMost)], s.raw.Write)
}

func (s *socket) call(name string, t *transfer, b []byte, run func(func(uintptr) bool) error) (int, error) {
	t.b, t.n, t.err = b, 0, nil
	err := run(t.step)
	t.b = nil
	if err == nil && t.err != nil {
		err = &net.OpError{Op: name, Net: "tcp", Source: s.LocalAddr(), Addr: s.RemoteAddr(), Err: os.NewSyscallError(name, t.err)}
	}
	return t.n, err
}

// again retries a system call on EINTR.
func again[FD ~int | ~uintptr](call func(FD, []byte) (int, error), fd uintptr, b []byte) (int, error) {
	for {
		n, err := call(FD(fd), b)
		if err != syscall.EINTR {
			return max(n, 0), err
		}
	}
}
