//go:build linux && !portable && race

package relay

import "syscall"

// The race detector sees the buffers and the order of only these calls.

func receive(fd uintptr, b []byte) (int, error) {
	n, err := syscall.Read(int(fd), b)
	return max(n, 0), err
}

func send(fd uintptr, b []byte, _ int) (int, error) {
	n, err := syscall.Write(int(fd), b)
	return max(n, 0), err
}
