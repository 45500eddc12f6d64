//go:build linux && !portable

package stream

import (
	"io"
	"net"
	"os"
	"syscall"
	"unsafe"
)

const (
	// maxUnsent bounds the bytes that a connection queues in the kernel, besides those in flight. The kernel's default
	// lets megabytes wait at each hop. They leave the processor's cache, and delay a seal and a reset.
	maxUnsent = 256 << 10

	notSentLowWater = 25 // TCP_NOTSENT_LOWAT
)

func limitUnsent(tcp *net.TCPConn) {
	control(tcp, func(fd uintptr) {
		_ = syscall.SetsockoptInt(int(fd), syscall.IPPROTO_TCP, notSentLowWater, maxUnsent) // a failure costs only time
	})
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
