//go:build !race

package relay

import (
	"syscall"
	"unsafe"
)

func receive(fd uintptr, b []byte) (int, error) { return call(syscall.SYS_RECVFROM, fd, b, 0) }

func send(fd uintptr, b []byte, flags int) (int, error) {
	return call(syscall.SYS_SENDTO, fd, b, uintptr(flags|syscall.MSG_NOSIGNAL))
}

// call bypasses Go's scheduler for small transfers. The scheduler hands the processor to another thread after 20 µs
// in an ordinary call, and that costs more than the call. A non-blocking socket never returns EINTR.
func call(number, fd uintptr, b []byte, flags uintptr) (int, error) {
	var n uintptr
	var errno syscall.Errno
	if len(b) <= bufferSize {
		n, _, errno = syscall.RawSyscall6(number, fd, uintptr(unsafe.Pointer(&b[0])), uintptr(len(b)), flags, 0, 0)
	} else {
		n, _, errno = syscall.Syscall6(number, fd, uintptr(unsafe.Pointer(&b[0])), uintptr(len(b)), flags, 0, 0)
	}
	if errno != 0 {
		return 0, errno
	}
	return int(n), nil
}
