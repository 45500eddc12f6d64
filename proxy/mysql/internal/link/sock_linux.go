package link

import (
	"net"
	"syscall"
	"unsafe"

	"golang.org/x/sys/unix"
)

// Quiet reports whether an idle connection is open and has no unread bytes, such as a server's
// final error.
func Quiet(nc net.Conn) bool { return PeekSocket(nc) == PeekNothing }

// Gone reports whether the peer has closed the connection.
func Gone(nc net.Conn) bool { return PeekSocket(nc) == PeekClosed }

// CloseWrite ends the sending half of a connection's socket, as the death of a process does. It
// fails only on a broken connection, which the next read reports.
func CloseWrite(nc net.Conn) {
	nc, _ = socketOf(nc)
	sc, ok := nc.(syscall.Conn)
	if !ok {
		return
	}
	if raw, err := sc.SyscallConn(); err == nil {
		_ = raw.Control(func(fd uintptr) { _ = syscall.Shutdown(int(fd), syscall.SHUT_WR) })
	}
}

// Unacked reports whether the peer has not acknowledged all bytes that were written. Its FIN acknowledges all that it has
// received, so after an orderly close such bytes have come too late.
func Unacked(nc net.Conn) (unacked bool) {
	nc, _ = socketOf(nc)
	sc, ok := nc.(syscall.Conn)
	if !ok {
		return false
	}
	raw, err := sc.SyscallConn()
	if err != nil {
		return false
	}
	err = raw.Control(func(fd uintptr) {
		n, err := unix.IoctlGetUint32(int(fd), unix.SIOCOUTQ)
		unacked = err == nil && n > 0
	})
	return err == nil && unacked
}

type PeekResult uint8

const (
	PeekNothing PeekResult = iota
	PeekData
	PeekClosed
)

// PeekSocket checks for unread bytes without blocking or consuming them.
func PeekSocket(nc net.Conn) PeekResult {
	nc, encrypted := socketOf(nc)
	sc, ok := nc.(syscall.Conn)
	if !ok {
		return PeekNothing // no socket underneath, as in tests
	}
	raw, err := sc.SyscallConn()
	if err != nil {
		return PeekClosed
	}
	res := PeekClosed
	err = raw.Control(func(fd uintptr) {
		n, errno := peekByte(fd)
		switch {
		case n > 0 && (!encrypted || !hungUp(fd)): // TLS's close_notify looks like data
			res = PeekData
		case errno == syscall.EAGAIN || errno == syscall.EINTR:
			res = PeekNothing
		}
	})
	if err != nil {
		return PeekClosed
	}
	return res
}

// peekByte checks for one byte without blocking or consuming it.
func peekByte(fd uintptr) (n int, errno syscall.Errno) {
	var b [1]byte
	r, _, errno := syscall.RawSyscall6(syscall.SYS_RECVFROM, fd, uintptr(unsafe.Pointer(&b[0])), 1, syscall.MSG_PEEK|syscall.MSG_DONTWAIT, 0, 0)
	if errno != 0 {
		return 0, errno
	}
	return int(r), 0
}

// hungUp reports whether the peer has closed a connection, even if unread bytes remain.
func hungUp(fd uintptr) bool {
	fds := []unix.PollFd{{Fd: int32(fd), Events: unix.POLLRDHUP}}
	n, err := unix.Poll(fds, 0)
	return err == nil && n > 0
}
