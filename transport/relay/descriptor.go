//go:build linux && !portable

package relay

import (
	"cmp"
	"encoding/binary"
	"errors"
	"net/netip"
	"os"
	"unsafe"

	"golang.org/x/sys/unix"
)

// descriptor is a non-blocking TCP socket. Its system calls bypass Go's scheduler, as the package's comment explains.
type descriptor uintptr

// adopt takes a socket away from Go's runtime, and closes c. After an error, the peer sees a reset.
func adopt(c Conn) (descriptor, error) {
	var own uintptr
	var errno unix.Errno
	raw, err := c.SyscallConn()
	if err == nil {
		err = raw.Control(func(fd uintptr) { own, _, errno = unix.RawSyscall(unix.SYS_FCNTL, fd, unix.F_DUPFD_CLOEXEC, 0) })
	}
	if err = cmp.Or(err, failure("dup", errno)); err != nil {
		Reset(c)
		return 0, err
	}
	_ = c.Close() // the socket stays open
	return descriptor(own), nil
}

// result converts the return values of a call that moves bytes.
func result(n, _ uintptr, errno unix.Errno) (int, error) {
	if errno != 0 {
		return 0, errno
	}
	return int(n), nil
}

func failure(call string, errno unix.Errno) error {
	if errno == 0 {
		return nil
	}
	return os.NewSyscallError(call, errno)
}

// sockaddr holds a sockaddr_in or a sockaddr_in6.
type sockaddr struct {
	family uint16
	port   [2]byte
	v4     [4]byte
	v6     [16]byte
	_      uint32
}

// addrPort drops the zone and the IPv4 mapping.
func (a sockaddr) addrPort() netip.AddrPort {
	host := netip.AddrFrom16(a.v6).Unmap()
	if a.family == unix.AF_INET {
		host = netip.AddrFrom4(a.v4)
	}
	return netip.AddrPortFrom(host, binary.BigEndian.Uint16(a.port[:]))
}

// accept takes a connection from a listening socket.
func (d descriptor) accept() (Bare, error) {
	var peer sockaddr
	size := uint32(unsafe.Sizeof(peer))
	fd, _, errno := unix.RawSyscall6(unix.SYS_ACCEPT4, uintptr(d), uintptr(unsafe.Pointer(&peer)), uintptr(unsafe.Pointer(&size)),
		unix.SOCK_NONBLOCK|unix.SOCK_CLOEXEC, 0, 0)
	return Bare{peer.addrPort(), descriptor(fd)}, failure("accept", errno)
}

// connect starts a connection to an address without a zone or IPv4 mapping. See DialTCP for eager.
func connect(to netip.AddrPort, eager, anyPort bool) (descriptor, error) {
	remote := sockaddr{family: unix.AF_INET6, v6: to.Addr().As16()}
	if to.Addr().Is4() {
		remote = sockaddr{family: unix.AF_INET, v4: to.Addr().As4()}
	}
	binary.BigEndian.PutUint16(remote.port[:], to.Port())
	fd, _, errno := unix.RawSyscall(unix.SYS_SOCKET, uintptr(remote.family), unix.SOCK_STREAM|unix.SOCK_NONBLOCK|unix.SOCK_CLOEXEC, 0)
	if errno != 0 {
		return 0, failure("socket", errno)
	}
	d := descriptor(fd)
	d.noDelay()
	if eager {
		d.quickAck(0)
	}
	if anyPort {
		d.anyPort()
	}
	_, _, errno = unix.RawSyscall(unix.SYS_CONNECT, fd, uintptr(unsafe.Pointer(&remote)), unsafe.Sizeof(remote))
	if errno == 0 || errno == unix.EINPROGRESS {
		if d.local() != remote {
			return d, nil
		}
		errno = unix.ECONNREFUSED // the kernel chose the port of a stopped target, so the socket has reached itself
	}
	d.reset()
	return 0, failure("connect", errno)
}

// local returns the socket's own address, or the zero value.
func (d descriptor) local() (a sockaddr) {
	size := uint32(unsafe.Sizeof(a))
	unix.RawSyscall(unix.SYS_GETSOCKNAME, uintptr(d), uintptr(unsafe.Pointer(&a)), uintptr(unsafe.Pointer(&size)))
	return a
}

// unacknowledged returns the number of written bytes that the peer has not confirmed.
func (d descriptor) unacknowledged() (n int32) {
	unix.RawSyscall(unix.SYS_IOCTL, uintptr(d), unix.SIOCOUTQ, uintptr(unsafe.Pointer(&n)))
	return n
}

// set sets a socket option that consists of integers.
func (d descriptor) set(level, name uintptr, value ...int32) error {
	_, _, errno := unix.RawSyscall6(unix.SYS_SETSOCKOPT, uintptr(d), level, name, uintptr(unsafe.Pointer(&value[0])), uintptr(4*len(value)), 0)
	return failure("setsockopt", errno)
}

// A failure of these options costs only time.
func (d descriptor) deferAccept(secs int32) { _ = d.set(unix.IPPROTO_TCP, unix.TCP_DEFER_ACCEPT, secs) }
func (d descriptor) noDelay()               { _ = d.set(unix.IPPROTO_TCP, unix.TCP_NODELAY, 1) }
func (d descriptor) quickAck(on int32)      { _ = d.set(unix.IPPROTO_TCP, unix.TCP_QUICKACK, on) }

// anyPort spares connect its search through all even ports before it takes an odd one. The range is 1 to 65535, and the
// kernel narrows that to the host's range. An old kernel refuses or ignores the option.
func (d descriptor) anyPort() { _ = d.set(unix.IPPROTO_IP, unix.IP_LOCAL_PORT_RANGE, -1<<16|1) }

func (d descriptor) keepAlive() error {
	return errors.Join(
		d.set(unix.SOL_SOCKET, unix.SO_KEEPALIVE, 1),
		d.set(unix.IPPROTO_TCP, unix.TCP_KEEPIDLE, int32(probeEvery.Seconds())),
		d.set(unix.IPPROTO_TCP, unix.TCP_KEEPINTVL, int32(probeEvery.Seconds())),
		d.set(unix.IPPROTO_TCP, unix.TCP_KEEPCNT, 3))
}

// See [Unfinished] and [Finished]. An open socket accepts both.
func (d descriptor) unfinished() { _ = d.set(unix.SOL_SOCKET, unix.SO_LINGER, 1, 0) }
func (d descriptor) finished()   { _ = d.set(unix.SOL_SOCKET, unix.SO_LINGER, 0, 0) }

func (d descriptor) closeWrite() error {
	_, _, errno := unix.RawSyscall(unix.SYS_SHUTDOWN, uintptr(d), unix.SHUT_WR, 0)
	return failure("shutdown", errno)
}

func (d descriptor) close() { unix.RawSyscall(unix.SYS_CLOSE, uintptr(d), 0, 0) }

func (d descriptor) reset() {
	d.unfinished()
	d.close()
}
