package relay

import (
	"cmp"
	"context"
	"net/netip"
	"os"
	"syscall"
	"time"
)

// literalConn is a connection to an IP address. It costs fewer system calls and allocations than net.Dialer's.
type literalConn struct {
	*os.File
	raw syscall.RawConn
}

// dialLiteral connects to an unmapped address without a zone.
func dialLiteral(ctx context.Context, target netip.AddrPort, eager bool) (*literalConn, error) {
	var to syscall.Sockaddr
	family := syscall.AF_INET
	if a := target.Addr(); a.Is4() {
		to = &syscall.SockaddrInet4{Addr: a.As4(), Port: int(target.Port())}
	} else {
		family, to = syscall.AF_INET6, &syscall.SockaddrInet6{Addr: a.As16(), Port: int(target.Port())}
	}
	fd, err := syscall.Socket(family, syscall.SOCK_STREAM|syscall.SOCK_NONBLOCK|syscall.SOCK_CLOEXEC, 0)
	if err != nil {
		return nil, err
	}
	if eager {
		quickAck(uintptr(fd), 0)
	}
	if err = syscall.SetsockoptInt(fd, syscall.IPPROTO_TCP, syscall.TCP_NODELAY, 1); err == nil {
		err = syscall.Connect(fd, to)
	}
	c := &literalConn{File: os.NewFile(uintptr(fd), "socket")}
	c.raw, _ = c.File.SyscallConn() // fails only for a nil file
	if err == syscall.EINPROGRESS {
		if err = syscall.Connect(fd, to); err == syscall.EALREADY { // a repeated call reports the outcome
			err = c.await(ctx, to)
		}
	}
	if err == nil && connectedToItself(fd, target) {
		err = syscall.ECONNREFUSED
	}
	if err != nil {
		Reset(c)
		return nil, err
	}
	return c, nil
}

// await waits for the end of the handshake.
func (c *literalConn) await(ctx context.Context, to syscall.Sockaddr) (err error) {
	if err := c.SetWriteDeadline(time.Now().Add(dialTimeout)); err != nil {
		return err
	}
	stop := context.AfterFunc(ctx, func() { _ = c.Close() })
	failed := c.raw.Write(func(fd uintptr) bool {
		err = syscall.Connect(int(fd), to)
		return err != syscall.EALREADY
	})
	if !stop() {
		return ctx.Err()
	}
	return cmp.Or(failed, err, c.SetWriteDeadline(time.Time{}))
}

// connectedToItself reports whether the kernel chose the port of a stopped local target as the source port.
func connectedToItself(fd int, target netip.AddrPort) bool {
	switch own, _ := syscall.Getsockname(fd); own := own.(type) {
	case *syscall.SockaddrInet4:
		return target == netip.AddrPortFrom(netip.AddrFrom4(own.Addr), uint16(own.Port))
	case *syscall.SockaddrInet6:
		return target == netip.AddrPortFrom(netip.AddrFrom16(own.Addr), uint16(own.Port))
	}
	return false
}

func (c *literalConn) control(do func(fd int) error) (err error) {
	if failed := c.raw.Control(func(fd uintptr) { err = do(int(fd)) }); failed != nil {
		return failed
	}
	return err
}

func (c *literalConn) SyscallConn() (syscall.RawConn, error) { return c.raw, nil }

func (c *literalConn) CloseWrite() error {
	return c.control(func(fd int) error { return syscall.Shutdown(fd, syscall.SHUT_WR) })
}

func (c *literalConn) SetLinger(seconds int) error {
	return c.control(func(fd int) error {
		return syscall.SetsockoptLinger(fd, syscall.SOL_SOCKET, syscall.SO_LINGER, &syscall.Linger{Onoff: 1, Linger: int32(seconds)})
	})
}
