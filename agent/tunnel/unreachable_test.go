package tunnel

import (
	"net"
	"os"
	"syscall"
	"testing"
)

func TestReleasedSpellingOfAClosedPort(t *testing.T) {
	for errno, want := range map[syscall.Errno]string{
		syscall.ECONNREFUSED: "dial tcp: connect: connection refused",
		syscall.EHOSTUNREACH: "dial tcp: connect: no route to host",
	} {
		got := unreachable(&net.OpError{Op: "dial", Net: "tcp", Err: os.NewSyscallError("connect", errno)})
		if got.Reason != want || portClosed(got) != (errno == syscall.ECONNREFUSED) {
			t.Errorf("the reason is %q, want %q; it counts as a closed port: %v", got.Reason, want, portClosed(got))
		}
	}
}
