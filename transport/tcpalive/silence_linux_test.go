package tcpalive

import (
	"errors"
	"net"
	"os"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

const testLimit = 2 * time.Second

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// connect returns a connection to a peer that reads nothing. After mute, the peer's socket drops every segment.
func connect(t *testing.T) (_ net.Conn, mute func()) {
	listener, err := net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)})
	must(t, err)
	defer listener.Close()
	dialer := net.Dialer{Control: func(_, _ string, c syscall.RawConn) error { return limitSilence(c, testLimit) }}
	conn, err := dialer.Dial("tcp", listener.Addr().String())
	must(t, err)
	peer, err := listener.AcceptTCP()
	must(t, err)
	t.Cleanup(func() { must(t, errors.Join(conn.Close(), peer.Close())) })
	must(t, peer.SetKeepAlive(false))
	raw, err := peer.SyscallConn()
	must(t, err)
	return conn, func() {
		dropAll := unix.SockFprog{Len: 1, Filter: &unix.SockFilter{Code: unix.BPF_RET | unix.BPF_K}}
		must(t, raw.Control(func(fd uintptr) {
			err = unix.SetsockoptSockFprog(int(fd), unix.SOL_SOCKET, unix.SO_ATTACH_FILTER, &dropAll)
		}))
		if errors.Is(err, unix.EPERM) {
			t.Skip("NOT TESTED: this kernel lets only root filter a TCP socket")
		}
		must(t, err)
	}
}

func writeUntil(t *testing.T, conn net.Conn, within time.Duration, want error) {
	t.Helper()
	err := conn.SetDeadline(time.Now().Add(within))
	for data := make([]byte, 1<<20); err == nil; {
		_, err = conn.Write(data)
	}
	if !errors.Is(err, want) {
		t.Fatalf("got %v, want %v", err, want)
	}
}

func TestASilentHostIsGivenUp(t *testing.T) {
	t.Parallel()
	conn, mute := connect(t)
	mute()
	writeUntil(t, conn, time.Minute, syscall.ETIMEDOUT)
}

func TestAClosedWindowLastsWhileItsHostAnswers(t *testing.T) {
	t.Parallel()
	conn, mute := connect(t)
	writeUntil(t, conn, testLimit*3/2, os.ErrDeadlineExceeded)
	mute()
	writeUntil(t, conn, 2*time.Minute, syscall.ETIMEDOUT)
}
