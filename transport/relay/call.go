//go:build linux && !portable && !race

package relay

import (
	"unsafe"

	"golang.org/x/sys/unix"
)

func receive(fd uintptr, b []byte) (int, error) { return call(unix.SYS_RECVFROM, fd, b, 0) }

func send(fd uintptr, b []byte, flags int) (int, error) {
	return call(unix.SYS_SENDTO, fd, b, uintptr(flags|unix.MSG_NOSIGNAL))
}

func call(number, fd uintptr, b []byte, flags uintptr) (int, error) {
	return result(unix.RawSyscall6(number, fd, uintptr(unsafe.Pointer(&b[0])), uintptr(len(b)), flags, 0, 0))
}
