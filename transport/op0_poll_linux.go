package transport

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"syscall"
	"time"
)

const (
	pollEvents    = 256     // connections read in one round
	edgeTriggered = 1 << 31 // EPOLLET, which package syscall has as a negative number
)

func newOp0Poller(ctx context.Context, s *Server, ops BatchOps) (*op0Poller, error) {
	fd, err := syscall.EpollCreate1(syscall.EPOLL_CLOEXEC)
	if err != nil {
		return nil, fmt.Errorf("epoll: %w", err)
	}
	if err := syscall.SetNonblock(fd, true); err != nil { // or the runtime would not poll it
		return nil, errors.Join(fmt.Errorf("epoll: %w", err), syscall.Close(fd))
	}
	p := &op0Poller{server: s, ops: ops, ctx: ctx, file: os.NewFile(uintptr(fd), "epoll"), done: make(chan struct{}), conns: make(map[int32]*polledConn)}
	if p.epoll, err = p.file.SyscallConn(); err != nil {
		return nil, errors.Join(fmt.Errorf("epoll: %w", err), p.file.Close())
	}
	return p, nil
}

// run reads until ctx ends, and then waits for the batches.
func (p *op0Poller) run() {
	defer close(p.done)
	defer p.work.Wait()
	ctx, cancel := context.WithCancel(p.ctx)
	defer cancel()
	stop := context.AfterFunc(ctx, func() { p.file.Close() })
	defer stop()
	p.work.Go(func() { p.sweep(ctx) })
	var events [pollEvents]syscall.EpollEvent
	var stirred [pollEvents]*polledConn
	for {
		n, err := p.wait(events[:])
		if err != nil {
			if p.ctx.Err() == nil {
				p.server.cfg.Logger.Error("connections of op 0 are no longer polled", "error", err)
			}
			return
		}
		p.mu.Lock()
		for i, e := range events[:n] {
			stirred[i] = p.conns[e.Fd]
		}
		p.mu.Unlock()
		b := p.batch()
		for i, c := range stirred[:n] {
			if c != nil && c.stir() {
				if events[i].Events&(syscall.EPOLLRDHUP|syscall.EPOLLHUP|syscall.EPOLLERR) != 0 {
					c.state.Store(connBusyAgain) // EOF may follow the request, and epoll reports it only once
				}
				b = b.take(c)
			}
		}
		b.begin()
	}
}

// wait blocks until there are events.
func (p *op0Poller) wait(events []syscall.EpollEvent) (n int, err error) {
	failed := p.epoll.Read(func(fd uintptr) bool {
		n, err = syscall.EpollWait(int(fd), events, 0)
		return n > 0 || (err != nil && err != syscall.EINTR)
	})
	return n, errors.Join(failed, err)
}

// keep polls conn until it delivers anything but a single small request. An
// error means that the connection has ended.
func (p *op0Poller) keep(conn *serverConn, tcp *net.TCPConn, records *polledTLS) (handBack, error) {
	c := &polledConn{server: conn, records: records, back: make(chan handBack, 1)}
	c.since.Store(time.Now().UnixNano())
	err := control(tcp, func(fd int) (err error) {
		syscall.ForkLock.RLock() // a child must not inherit it
		defer syscall.ForkLock.RUnlock()
		if c.fd, err = syscall.Dup(fd); err == nil {
			syscall.CloseOnExec(c.fd)
		}
		return err
	})
	if err != nil {
		return handBack{}, fmt.Errorf("poll a connection: %w", err)
	}
	if err := conn.detach(c, tcp); err != nil {
		return handBack{}, err
	}
	p.mu.Lock()
	p.conns[int32(c.fd)] = c
	p.mu.Unlock()
	p.server.Counters.Polled.Add(1)
	defer p.server.Counters.Polled.Add(-1)
	event := syscall.EpollEvent{Events: syscall.EPOLLIN | syscall.EPOLLRDHUP | edgeTriggered, Fd: int32(c.fd)}
	err = control(p.file, func(epoll int) error { return syscall.EpollCtl(epoll, syscall.EPOLL_CTL_ADD, c.fd, &event) })
	if err != nil {
		p.forget(c)
		return handBack{}, errors.Join(fmt.Errorf("poll a connection: %w", err), conn.attach(false))
	}
	var back handBack
	select {
	case back = <-c.back:
	case <-p.done:
		back.err = net.ErrClosed
	}
	if back.err != nil {
		return back, errors.Join(back.err, conn.attach(false))
	}
	// Closing the descriptor would not unregister it: the new Conn shares the
	// open file.
	err = control(p.file, func(epoll int) error { return syscall.EpollCtl(epoll, syscall.EPOLL_CTL_DEL, c.fd, nil) })
	return back, errors.Join(err, conn.attach(err == nil))
}

// detach leaves p's file descriptor as the connection's only one. It closes
// Go's descriptor, which the runtime would otherwise poll too.
func (c *serverConn) detach(p *polledConn, tcp *net.TCPConn) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.closed {
		return errors.Join(net.ErrClosed, syscall.Close(p.fd))
	}
	if err := tcp.Close(); err != nil {
		return errors.Join(err, syscall.Close(p.fd))
	}
	if t := p.records; t != nil {
		t.Conn, t.fd, t.below.Conn = tcp, p.fd, t
	}
	c.polled = p
	return nil
}

// attach undoes detach. It makes a new Conn if the connection goes on, and
// closes the descriptor otherwise.
func (c *serverConn) attach(goesOn bool) (err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	fd, socket := c.polled.fd, &c.Conn
	if t := c.polled.records; t != nil {
		socket = &t.below.Conn
		*socket = t.Conn // TLS must not write to a descriptor that is closed
	}
	c.polled = nil
	if !goesOn || c.closed {
		return syscall.Close(fd)
	}
	f := os.NewFile(uintptr(fd), "")
	defer f.Close()
	conn, err := net.FileConn(f)
	if err != nil {
		return fmt.Errorf("take back a polled connection: %w", err)
	}
	*socket = conn
	return nil
}

// control runs f with the file descriptor of conn, which stays open meanwhile.
func control(conn syscall.Conn, f func(fd int) error) error {
	raw, err := conn.SyscallConn()
	if err != nil {
		return err
	}
	if failed := raw.Control(func(fd uintptr) { err = f(int(fd)) }); failed != nil {
		return failed
	}
	return err
}

// readFD reads a non-blocking socket. It returns io.EOF at the end of the stream.
func readFD(fd int, b []byte) (int, error) {
	for {
		switch n, err := syscall.Read(fd, b); {
		case err == syscall.EINTR:
		case err != nil:
			return 0, err
		case n == 0:
			return 0, io.EOF
		default:
			return n, nil
		}
	}
}

// writeFD writes as much as a non-blocking socket takes. A full socket is no error.
func writeFD(fd int, b []byte) (int, error) {
	sent, err := syscall.Write(fd, b)
	if err == syscall.EAGAIN || err == syscall.EINTR {
		err = nil
	}
	return max(sent, 0), err
}

func hangUp(fd int) error { return syscall.Shutdown(fd, syscall.SHUT_RDWR) }
