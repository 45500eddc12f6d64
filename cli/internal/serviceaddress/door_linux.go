package serviceaddress

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"slices"
	"sync"
	"syscall"
	"time"
)

// ipv6MinHopCount is IPV6_MINHOPCOUNT.
const ipv6MinHopCount = 73

// door keeps the connections that arrive at the service address. Once the address has left, the proxy cannot tell their clients.
type door struct {
	mu       sync.Mutex
	ip       netip.Addr
	ports    []*net.TCPListener
	conns    []*net.TCPConn
	used     time.Time // when the last one arrived
	delaying bool
	delayed  bool // at any time
}

type watchedPort struct {
	*net.TCPListener
	door *door
}

func (d *door) watch(ln net.Listener) net.Listener {
	port, ok := ln.(*net.TCPListener)
	if !ok {
		return ln
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	d.ports = append(slices.DeleteFunc(d.ports, isClosed), port)
	return watchedPort{port, d}
}

func (w watchedPort) Accept() (net.Conn, error) {
	conn, err := w.AcceptTCP()
	if err != nil {
		return nil, err
	}
	d := w.door
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.delayed {
		_ = demandTTL(conn, 0) // it may have inherited the option, unless its kind of socket has none
	}
	if ipOf(conn.LocalAddr()) == d.ip {
		d.conns, d.used = append(d.conns, conn), time.Now()
	}
	return conn, nil
}

// Serves makes the port answer at the service address, whatever --local-networks says.
func (w watchedPort) Serves(ip netip.Addr) bool {
	w.door.mu.Lock()
	defer w.door.mu.Unlock()
	return ip.Unmap() == w.door.ip
}

func (d *door) moveTo(ip netip.Addr) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.ip = ip
}

// delay makes the kernel ignore new clients, by demanding the highest TTL. Each sends its SYN again a second later, to the next holder.
func (d *door) delay(on bool) (err error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if on == d.delaying {
		return nil
	}
	d.delaying, d.delayed, d.ports = on, true, slices.DeleteFunc(d.ports, isClosed)
	ttl := 0
	if on {
		ttl = 255
	}
	for _, port := range d.ports {
		err = errors.Join(err, demandTTL(port, ttl))
	}
	return err
}

// open counts the connections.
func (d *door) open() int {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.conns = slices.DeleteFunc(d.conns, isClosed)
	return len(d.conns)
}

// unusedFor returns the time since the last connection has arrived.
func (d *door) unusedFor() time.Duration {
	d.mu.Lock()
	defer d.mu.Unlock()
	return time.Since(d.used)
}

// cut ends the connections, except those at these addresses. Their sessions then roll back.
func (d *door) cut(except ...netip.Addr) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.conns = slices.DeleteFunc(d.conns, func(conn *net.TCPConn) bool {
		if slices.Contains(except, ipOf(conn.LocalAddr())) {
			return false
		}
		_ = control(conn, func(fd int) error { return syscall.Shutdown(fd, syscall.SHUT_RDWR) }) // it may have ended
		return true
	})
}

func control(socket syscall.Conn, do func(fd int) error) error {
	raw, err := socket.SyscallConn()
	if err != nil {
		return err
	}
	closed := raw.Control(func(fd uintptr) { err = do(int(fd)) })
	return errors.Join(closed, err)
}

func isClosed[S syscall.Conn](socket S) bool {
	return control(socket, func(int) error { return nil }) != nil
}

func demandTTL(socket syscall.Conn, ttl int) error {
	return control(socket, func(fd int) error {
		_ = syscall.SetsockoptInt(fd, syscall.IPPROTO_IPV6, ipv6MinHopCount, ttl) // an IPv4 socket has no such option
		return syscall.SetsockoptInt(fd, syscall.IPPROTO_IP, syscall.IP_MINTTL, ttl)
	})
}

// listenAhead opens a port at an address that the host may get later.
func listenAhead(at netip.AddrPort) (net.Listener, error) {
	config := net.ListenConfig{KeepAlive: -1, Control: func(_, _ string, raw syscall.RawConn) (err error) {
		closed := raw.Control(func(fd uintptr) { err = syscall.SetsockoptInt(int(fd), syscall.IPPROTO_IP, syscall.IP_FREEBIND, 1) })
		return errors.Join(closed, err)
	}}
	config.SetMultipathTCP(false) // it has no IP_MINTTL
	return config.Listen(context.Background(), "tcp", at.String())
}
