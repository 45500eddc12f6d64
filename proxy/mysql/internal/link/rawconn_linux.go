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
	raw     syscall.RawConn
	in, out transfer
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
	// The socket calls skip the file layer, which read and write pass through.
	c.in.bind(syscall.SYS_RECVFROM, 0)
	c.out.bind(syscall.SYS_SENDTO, syscall.MSG_NOSIGNAL)
	return c
}

// SyscallConn gives PeekSocket the socket.
func (c *promptConn) SyscallConn() (syscall.RawConn, error) { return c.raw, nil }

func (c *promptConn) Read(p []byte) (int, error) {
	if len(p) == 0 {
		return 0, nil
	}
	c.in.p = p
	n, err := c.in.end(c.raw.Read(c.in.try))
	if n == 0 && err == nil {
		err = io.EOF
	}
	return n, err
}

func (c *promptConn) Write(p []byte) (n int, err error) {
	for n < len(p) && err == nil {
		var m int
		c.out.p = p[n:]
		m, err = c.out.end(c.raw.Write(c.out.try))
		n += m
	}
	return n, err
}

// transfer is one read or write of p, which is not empty.
type transfer struct {
	p   []byte
	n   int
	err error
	try func(fd uintptr) bool // makes the system call, and reports false if the socket was not ready
}

// bind makes try once, to avoid an allocation for each call.
func (t *transfer) bind(call, flags uintptr) {
	t.try = func(fd uintptr) bool {
		for {
			n, _, errno := syscall.RawSyscall6(call, fd, uintptr(unsafe.Pointer(&t.p[0])), uintptr(len(t.p)), flags, 0, 0)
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
}

// end returns the outcome, given the error of the wait for the socket. It clears the transfer for the next one.
func (t *transfer) end(waited error) (n int, err error) {
	if n, err = t.n, waited; err == nil {
		err = t.err
	}
	t.p, t.n, t.err = nil, 0, nil
	return n, err
}
