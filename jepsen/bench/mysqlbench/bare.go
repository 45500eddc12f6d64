package main

import (
	"context"
	"fmt"
	"net"
	"os"
	"strconv"
	"strings"
	"syscall"
	"unsafe"

	"github.com/zerokeeper/zero/jepsen/bench/gauge"
	"github.com/zerokeeper/zero/jepsen/fleet"
)

// The bare relay copies bytes with zeroproxy's system calls and Go's poller, and knows nothing of MySQL. It shows what
// zeroproxy would reach if the protocol cost nothing.

// bareArgument makes this program the bare relay. A file follows, with the relay's address and the server's.
const bareArgument = "bare-relay"

func startBare(ctx context.Context, f *fleet.Fleet, server string) (way, error) {
	self, err := os.Executable()
	if err != nil {
		return way{}, err
	}
	ports, err := f.FreePorts(1)
	if err != nil {
		return way{}, err
	}
	addr := net.JoinHostPort("127.0.0.1", strconv.Itoa(ports[0]))
	pid, err := gauge.StartPeer(ctx, f, bare, addr, addr+" "+server, self, bareArgument)
	return way{name: bare, addr: addr, pid: pid}, err
}

// serveBare relays until it fails, or its process is killed.
func serveBare(file string) error {
	text, err := os.ReadFile(file)
	if err != nil {
		return err
	}
	addr, server, _ := strings.Cut(string(text), " ")
	ln, err := net.Listen("tcp", addr)
	if err != nil {
		return err
	}
	for {
		client, err := ln.Accept()
		if err != nil {
			return err
		}
		go func() {
			defer client.Close()
			nc, err := net.DialTimeout("tcp", server, slack)
			if err != nil {
				fmt.Fprintln(os.Stderr, err)
				return
			}
			go copyBare(client.(*net.TCPConn), nc.(*net.TCPConn))
			copyBare(nc.(*net.TCPConn), client.(*net.TCPConn))
		}()
	}
}

// copyBare copies until a connection ends, and then closes the destination. The load's client reports a failure.
func copyBare(to, from *net.TCPConn) {
	defer to.Close()
	in, inErr := from.SyscallConn()
	out, outErr := to.SyscallConn()
	if inErr != nil || outErr != nil {
		return
	}
	var buf [32 << 10]byte
	var rest []byte
	var n int
	var errno syscall.Errno
	call := func(trap, flags uintptr) func(uintptr) bool {
		return func(fd uintptr) bool {
			r, _, e := syscall.RawSyscall6(trap, fd, uintptr(unsafe.Pointer(&rest[0])), uintptr(len(rest)), flags, 0, 0)
			n, errno = int(r), e
			return e != syscall.EAGAIN
		}
	}
	read, write := call(syscall.SYS_RECVFROM, 0), call(syscall.SYS_SENDTO, syscall.MSG_NOSIGNAL)
	for {
		rest = buf[:]
		if in.Read(read) != nil || errno != 0 || n == 0 {
			return
		}
		for rest = buf[:n]; len(rest) > 0; rest = rest[n:] {
			if out.Write(write) != nil || errno != 0 {
				return
			}
		}
	}
}
