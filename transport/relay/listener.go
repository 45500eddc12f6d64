//go:build linux && !portable

package relay

import (
	"context"
	"errors"
	"net"
	"os"
	"runtime"
	"sync/atomic"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// Listener is a TCP port whose connections can bypass Go's runtime. A short relay then saves several system calls.
// The runtime's monitor thread also stays asleep, whereas every accept and close of package net wakes that thread.
type Listener struct {
	file   *os.File // package net cannot wait for a listener without accepting
	raw    syscall.RawConn
	addr   net.Addr
	closed atomic.Bool
}

// Silence is how long the kernel delays the accept of a connection that has sent no byte.
const Silence = time.Second

// Listen opens a port for clients that speak first. Their first bytes have then arrived at the accept.
func Listen(ctx context.Context, address string) (*Listener, error) {
	config := net.ListenConfig{Control: func(_, _ string, raw syscall.RawConn) error {
		return raw.Control(func(fd uintptr) {
			descriptor(fd).noDelay() // connections inherit the option
			descriptor(fd).deferAccept(int32(Silence.Seconds()))
		})
	}}
	config.SetMultipathTCP(false) // Go's default makes every accept slower
	ln, err := config.Listen(ctx, "tcp", address)
	if err != nil {
		return nil, err
	}
	return AdoptListener(ln.(*net.TCPListener))
}

// AdoptListener takes over a socket that Listen has opened, usually in another process. It closes ln.
func AdoptListener(ln *net.TCPListener) (_ *Listener, err error) {
	defer ln.Close()
	l := &Listener{addr: ln.Addr()}
	if l.file, err = ln.File(); err != nil {
		return nil, err
	}
	l.raw, _ = l.file.SyscallConn() // fails only for a nil file
	return l, nil
}

// Addr implements net.Listener.
func (l *Listener) Addr() net.Addr { return l.addr }

// SyscallConn implements syscall.Conn.
func (l *Listener) SyscallConn() (syscall.RawConn, error) { return l.raw, nil }

// Close implements net.Listener.
func (l *Listener) Close() error {
	l.closed.Store(true)
	return l.file.Close()
}

// Accept returns a *net.TCPConn with [KeepAlive].
func (l *Listener) Accept() (net.Conn, error) {
	return l.AcceptUnless(func(Bare) bool { return false })
}

// AcceptUnless is Accept for the first connection that take declines. take owns the others, and must not block.
func (l *Listener) AcceptUnless(take func(Bare) bool) (net.Conn, error) {
	var b Bare
	var err error
	accept := func(fd uintptr) bool {
		b, err = descriptor(fd).accept()
		return !errors.Is(err, unix.EAGAIN)
	}
	for turn := 1; ; turn++ {
		failed := l.raw.Read(accept)
		switch {
		case failed != nil && l.closed.Load():
			return nil, net.ErrClosed
		case failed != nil:
			return nil, failed
		case errors.Is(err, unix.ECONNABORTED):
		case err != nil:
			return nil, err
		case !take(b):
			if c, err := b.conn(); err != errGone {
				return c, err
			}
		}
		if turn%pollBatch == 0 {
			runtime.Gosched()
		}
	}
}
