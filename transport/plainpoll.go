package transport

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"sync"
	"sync/atomic"
	"syscall"
	"time"
)

const (
	pollAfter   = 8       // requests before an op-0 connection is first polled
	maxPatience = 1 << 16 // most requests before it is polled again
	pollEvents  = 256     // connections read in one round
	pollLooks   = 8       // checks for idle connections per FrameTimeout

	edgeTriggered = 1 << 31 // EPOLLET, which package syscall has as a negative number
)

// plainPoller reads the op-0 connections whose clients send one frame and wait.
// It batches their requests, so that one goroutine wakes up for all. The poller
// handles only a single small frame. Anything else goes back to the
// connection's own goroutine, which waits in keep.
type plainPoller struct {
	server *Server
	ops    BatchOps
	ctx    context.Context
	file   *os.File // the epoll instance, which the Go runtime polls in turn
	epoll  syscall.RawConn
	work   sync.WaitGroup // batches
	done   chan struct{}  // closed when all its goroutines have ended

	mu    sync.Mutex
	conns map[int32]*polledConn // by file descriptor
}

// polledConn is a connection in the poller. Only the goroutine that made it
// busy may read, write or release it.
type polledConn struct {
	server  *serverConn
	fd      int
	records *polledTLS // nil without TLS
	state   atomic.Int32
	since   atomic.Int64  // unix nanoseconds of the last answer
	back    chan handBack // capacity 1
}

// States of a polledConn.
const (
	connIdle  int32 = iota
	connBusy        // a request is being read, executed or answered
	connStirs       // busy, and another event has arrived
)

// handBack is the state in which a connection returns to its goroutine.
type handBack struct {
	unread  []byte   // read but not answered
	unsent  []byte   // the end of the last answer
	large   *plainOp // executed but not answered
	refused *plainOp // not permitted, and not answered
	err     error    // the connection has ended
}

func newPlainPoller(ctx context.Context, s *Server, ops BatchOps) (*plainPoller, error) {
	fd, err := syscall.EpollCreate1(syscall.EPOLL_CLOEXEC)
	if err != nil {
		return nil, fmt.Errorf("epoll: %w", err)
	}
	if err := syscall.SetNonblock(fd, true); err != nil { // or the runtime would not poll it
		return nil, errors.Join(fmt.Errorf("epoll: %w", err), syscall.Close(fd))
	}
	p := &plainPoller{server: s, ops: ops, ctx: ctx, file: os.NewFile(uintptr(fd), "epoll"), done: make(chan struct{}), conns: make(map[int32]*polledConn)}
	if p.epoll, err = p.file.SyscallConn(); err != nil {
		return nil, errors.Join(fmt.Errorf("epoll: %w", err), p.file.Close())
	}
	return p, nil
}

// run reads until ctx ends, and then waits for the batches.
func (p *plainPoller) run() {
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
					c.state.Store(connStirs) // EOF may follow the request, and epoll reports it only once
				}
				b = b.take(c)
			}
		}
		b.begin()
	}
}

// wait blocks until there are events.
func (p *plainPoller) wait(events []syscall.EpollEvent) (n int, err error) {
	failed := p.epoll.Read(func(fd uintptr) bool {
		n, err = syscall.EpollWait(int(fd), events, 0)
		return n > 0 || (err != nil && err != syscall.EINTR)
	})
	return n, errors.Join(failed, err)
}

// sweep ends connections on which no request came for FrameTimeout.
func (p *plainPoller) sweep(ctx context.Context) {
	ticker := time.NewTicker(p.server.cfg.FrameTimeout / pollLooks)
	defer ticker.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case now := <-ticker.C:
			for _, c := range p.idleSince(now.Add(-p.server.cfg.FrameTimeout)) {
				p.release(c, handBack{err: os.ErrDeadlineExceeded})
			}
		}
	}
}

// idleSince claims and returns the connections that have been idle since then.
func (p *plainPoller) idleSince(then time.Time) (idle []*polledConn) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, c := range p.conns {
		if c.since.Load() < then.UnixNano() && c.state.CompareAndSwap(connIdle, connBusy) {
			idle = append(idle, c)
		}
	}
	return idle
}

// over reports whether the poller has stopped.
func (p *plainPoller) over() bool {
	select {
	case <-p.done:
		return true
	default:
		return false
	}
}

// stir records an event and reports whether the caller now owns the connection.
func (c *polledConn) stir() bool {
	for {
		switch c.state.Load() {
		case connIdle:
			if c.state.CompareAndSwap(connIdle, connBusy) {
				return true
			}
		case connBusy:
			if c.state.CompareAndSwap(connBusy, connStirs) {
				return false
			}
		default:
			return false
		}
	}
}

// rest makes a busy connection idle. It returns false if an event arrived
// meanwhile; the caller then still owns the connection.
func (c *polledConn) rest() bool {
	if c.state.CompareAndSwap(connBusy, connIdle) {
		return true
	}
	c.state.Store(connBusy)
	return false
}

// keep polls conn until it delivers anything but a single small request. An
// error means that the connection has ended.
func (p *plainPoller) keep(conn *serverConn, tcp *net.TCPConn, records *polledTLS) (handBack, error) {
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

func (p *plainPoller) forget(c *polledConn) {
	p.mu.Lock()
	defer p.mu.Unlock()
	delete(p.conns, int32(c.fd))
}

// release gives a busy connection back to its goroutine.
func (p *plainPoller) release(c *polledConn, back handBack) {
	p.forget(c)
	c.back <- back
}

// Close ends the connection. It is the only method that other goroutines may
// call.
func (c *serverConn) Close() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.closed = true
	if c.polled != nil {
		return syscall.Shutdown(c.polled.fd, syscall.SHUT_RDWR) // the poller sees EOF
	}
	return c.Conn.Close()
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
