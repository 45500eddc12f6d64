//go:build !race

package link

import (
	"io"
	"net"
	"syscall"
	"unsafe"
)

// promptConn reads and writes a non-blocking socket with raw system calls, which bypass Go's
// scheduler. The scheduler hands the processor to another thread after 20 µs in an ordinary call,
// and that costs more than the call. One reader and one writer may run concurrently.
type promptConn struct {
	net.Conn
	raw               syscall.RawConn
	in, out           transfer
	tryRead, tryWrite func(fd uintptr) bool // made once, to avoid an allocation for each call
}

// Prompt wraps a socket in a promptConn. Other connections are returned unchanged.
func Prompt(nc net.Conn) net.Conn {
	sc, ok := nc.(syscall.Conn)
	if !ok {
		return nc
	}
	raw, err := sc.SyscallConn()
	if err != nil {
		return nc // closed: the next read or write reports that
	}
	c := &promptConn{Conn: nc, raw: raw}
	c.tryRead = func(fd uintptr) bool { return c.in.try(syscall.SYS_READ, fd) }
	c.tryWrite = func(fd uintptr) bool { return c.out.try(syscall.SYS_WRITE, fd) }
	return c
}

// SyscallConn gives PeekSocket the socket.
func (c *promptConn) SyscallConn() (syscall.RawConn, error) { return c.raw, nil }

func (c *promptConn) Read(p []byte) (int, error) {
	if len(p) == 0 {
		return 0, nil
	}
	n, err := c.in.run(p, c.raw.Read, c.tryRead)
	if n == 0 && err == nil {
		err = io.EOF
	}
	return n, err
}

func (c *promptConn) Write(p []byte) (n int, err error) {
	for n < len(p) && err == nil {
		var m int
		m, err = c.out.run(p[n:], c.raw.Write, c.tryWrite)
		n += m
	}
	return n, err
}

// transfer is one read or write of p, which is not empty.
type transfer struct {
	p   []byte
	n   int
	err error
}

// run waits for the socket until the transfer succeeds or fails.
func (t *transfer) run(p []byte, when func(func(fd uintptr) bool) error, try func(fd uintptr) bool) (int, error) {
	*t = transfer{p: p}
	err := when(try)
	if err == nil {
		err = t.err
	}
	t.p = nil
	return t.n, err
}

// try makes the system call. It reports false if the socket was not ready.
func (t *transfer) try(call, fd uintptr) bool {
	for {
		n, _, errno := syscall.RawSyscall(call, fd, uintptr(unsafe.Pointer(&t.p[0])), uintptr(len(t.p)))
		switch errno {
		case 0:
			t.n = int(n)
			return true
		case syscall.EINTR:
		case syscall.EAGAIN:
			return false
		default:
			t.err = errno
			return true
		}
	}
}
