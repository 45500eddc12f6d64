//go:build linux && !portable

package relay

import (
	"errors"
	"net"
	"net/netip"
	"os"
	"unsafe"

	"golang.org/x/sys/unix"
)

// errGone means that a peer has reset its connection or vanished, and no read or write has reported that.
var errGone = errors.New("the peer is gone")

// Bare is an accepted socket that Go's runtime does not know. Its owner calls either [Forward] or Close, exactly once.
type Bare struct {
	Peer netip.AddrPort // an IPv4 address is never mapped to IPv6
	fd   descriptor
}

// Adopt takes a socket away from Go's runtime, and closes c. After an error, the peer sees a reset.
func Adopt(c *net.TCPConn) (b Bare, err error) {
	peer := c.RemoteAddr().(*net.TCPAddr).AddrPort()
	b.Peer = netip.AddrPortFrom(peer.Addr().Unmap(), peer.Port())
	b.fd, err = adopt(c)
	return b, err
}

// Local returns the address that the peer has reached.
func (b Bare) Local() netip.AddrPort { return b.fd.local().addrPort() }

// Peek copies the bytes that have arrived into buffer, and leaves them unread. It never waits.
func (b Bare) Peek(buffer []byte) []byte {
	n, _ := result(unix.RawSyscall6(unix.SYS_RECVFROM, uintptr(b.fd), uintptr(unsafe.Pointer(&buffer[0])), uintptr(len(buffer)), unix.MSG_PEEK, 0, 0))
	return buffer[:n]
}

// Skip reads the first bytes that Peek has returned. The read cannot fail, because a socket keeps its bytes after a reset.
func (b Bare) Skip(peeked []byte) { _, _ = receive(uintptr(b.fd), peeked) }

// Close closes the socket.
func (b Bare) Close() { b.fd.close() }

// conn hands the socket to Go's runtime.
func (b Bare) conn() (net.Conn, error) {
	file := os.NewFile(uintptr(b.fd), "tcp")
	defer file.Close()
	c, err := net.FileConn(file)
	if err != nil {
		return nil, err
	}
	if c.RemoteAddr() == nil {
		c.Close()
		return nil, errGone
	}
	_ = KeepAlive(socketOf(c.(Conn)).raw) // an open TCP socket accepts the options
	return c, nil
}
