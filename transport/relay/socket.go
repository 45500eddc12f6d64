//go:build linux && !portable

package relay

import (
	"context"
	"errors"
	"io"
	"net"
	"net/netip"
	"sync"
	"syscall"
)

// socket reads and writes with direct system calls.
type socket struct {
	Conn
	raw      syscall.RawConn
	in, out  transfer
	parked   parked
	lateAcks bool // until the first answer; see DialTCP

	sending sync.Mutex // held during each system call that writes
	resets
}

// resets remembers a reset. The kernel reports a reset once. If a write gets the report, the next read looks like a clean end.
type resets struct{ seen bool }

func (r *resets) afterWrite(err error) {
	if err != nil && err != syscall.EAGAIN && err != syscall.EPIPE { // EPIPE: the peer's FIN came first
		r.seen = true
	}
}

// afterRead leaves io.EOF only for the peer's FIN.
func (r *resets) afterRead(err error) error {
	if err == io.EOF && r.seen {
		return syscall.ECONNRESET
	}
	return err
}

// transfer is a system call in flight.
type transfer struct {
	sync.Mutex
	bytes []byte
	n     int
	err   error
	try   func(fd uintptr) (done bool) // made once, to avoid an allocation for each call
}

// Direct gives a TCP connection a cheaper Read and Write. Direct returns other connections unchanged.
func Direct(c net.Conn) net.Conn {
	if tcp, ok := c.(Conn); ok {
		return direct{socketOf(tcp), addressed{c}}
	}
	return c
}

// direct is a socket with the addresses and deadlines of its connection. The deeper field loses for shared methods.
type direct struct {
	*socket
	addressed
}

type addressed struct{ net.Conn }

func (d direct) Close() error { return d.socket.Close() }

func socketOf(c Conn) *socket {
	switch c := c.(type) {
	case *socket:
		return c
	case direct:
		return c.socket
	}
	s := &socket{Conn: c}
	s.raw, _ = c.SyscallConn() // fails only for a nil connection
	s.in.try, s.out.try = s.tryRead, s.tryWrite
	return s
}

// KeepAlive makes a socket find a vanished peer in a minute.
func KeepAlive(raw syscall.RawConn) (err error) {
	failed := raw.Control(func(fd uintptr) { err = descriptor(fd).keepAlive() })
	return errors.Join(failed, err)
}

// probe enables keep-alive. That fails only on a closed socket, whose first read fails too.
func probe(c Conn) {
	if raw, err := c.SyscallConn(); err == nil {
		_ = KeepAlive(raw)
	}
}

func noticingResets(c io.ReadWriter) io.ReadWriter {
	if tcp, plain := c.(Conn); plain {
		return socketOf(tcp)
	}
	return c
}

// DialTCP is Dial for TCP. A caller that will write at once sets eager. The first bytes then carry the last ACK of the
// handshake, which saves a packet and wakes the target only once. Without bytes, that ACK waits 200 ms.
func DialTCP(ctx context.Context, address string, check func(netip.AddrPort) error, eager bool) (Conn, error) {
	var prepare func(fd uintptr)
	if eager {
		prepare = func(fd uintptr) { descriptor(fd).quickAck(0) }
	}
	c, err := dial(ctx, "tcp", address, check, prepare)
	if err != nil {
		return nil, err
	}
	s := socketOf(c.(Conn))
	s.lateAcks = eager
	return s, nil
}

// Read implements net.Conn.
func (s *socket) Read(b []byte) (int, error) {
	if len(b) == 0 {
		return 0, nil
	}
	s.in.Lock()
	defer s.in.Unlock()
	s.in.bytes = b
	err := s.raw.Read(s.in.try)
	s.in.bytes = nil
	if err != nil {
		return 0, err
	}
	return s.in.n, s.in.err
}

func (s *socket) tryRead(fd uintptr) bool {
	n, err := receive(fd, s.in.bytes)
	if n == 0 && err == nil {
		err = io.EOF
	}
	s.in.n, s.in.err = n, s.received(fd, err)
	return err != syscall.EAGAIN
}

// received follows each read. It ends the late ACKs, because a target with Nagle's algorithm would hold its next bytes for 40 ms.
func (s *socket) received(fd uintptr, err error) error {
	if err == nil && s.lateAcks {
		s.lateAcks = false
		descriptor(fd).quickAck(1)
	}
	if err != io.EOF {
		return err
	}
	s.sending.Lock()
	defer s.sending.Unlock()
	return s.afterRead(err)
}

// Write implements net.Conn.
func (s *socket) Write(b []byte) (n int, err error) {
	s.out.Lock()
	defer s.out.Unlock()
	for n < len(b) && err == nil {
		s.out.bytes = b[n:]
		if err = s.raw.Write(s.out.try); err == nil {
			n, err = n+s.out.n, s.out.err
		}
	}
	s.out.bytes = nil
	return n, err
}

func (s *socket) tryWrite(fd uintptr) bool {
	s.sending.Lock()
	defer s.sending.Unlock()
	s.out.n, s.out.err = send(fd, s.out.bytes, 0)
	s.afterWrite(s.out.err)
	return s.out.err != syscall.EAGAIN
}

// Copy moves bytes until the FIN of src, and reports each write to count. It closes nothing and has no timeout.
// Copy loses no bytes at a read deadline, so another call can continue.
func Copy(dst, src Conn, count func(n int)) (err error) {
	from, to, n := socketOf(src), socketOf(dst), 0
	var l load
	defer l.release()
	fill := func(fd uintptr) bool {
		err = from.received(fd, l.fill(fd, pipeSize))
		return err != syscall.EAGAIN
	}
	drain := func(fd uintptr) bool {
		to.sending.Lock()
		defer to.sending.Unlock()
		n, err = l.drain(fd, 0)
		to.afterWrite(err)
		return err != syscall.EAGAIN
	}
	for err == nil {
		var failed error
		if l.empty() {
			failed = from.raw.Read(fill)
		} else if failed = to.raw.Write(drain); failed == nil && count != nil {
			count(n)
		}
		if failed != nil {
			return failed
		}
	}
	if err == io.EOF {
		return nil
	}
	return err
}
