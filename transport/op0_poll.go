package transport

import (
	"context"
	"os"
	"sync"
	"sync/atomic"
	"syscall"
	"time"
)

const (
	pollAfter   = 8       // requests before an op-0 connection is first polled
	maxPatience = 1 << 16 // the most requests that a connection must serve before it returns to the poller
	pollLooks   = 8       // checks for idle connections per FrameTimeout
)

// op0Poller reads the op-0 connections whose clients send one frame and wait.
// It batches their requests, so that one goroutine wakes up for all. The poller
// handles only a single small frame. Anything else goes back to the
// connection's own goroutine, which waits in keep.
type op0Poller struct {
	server *Server
	ops    BatchOps
	ctx    context.Context
	file   *os.File // the epoll instance, which the Go runtime polls in turn
	epoll  syscall.RawConn
	work   sync.WaitGroup // waits for the running batches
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
	connIdle      int32 = iota
	connBusy            // a request is being read, executed or answered
	connBusyAgain       // busy, and another event has arrived
)

// handBack is the state in which a connection returns to its goroutine.
type handBack struct {
	unread  []byte      // read but not answered
	unsent  []byte      // the end of the last answer
	large   *op0Request // executed but not answered
	refused *op0Request // not permitted, and not answered
	err     error       // the connection has ended
}

// sweep ends connections on which no request came for FrameTimeout.
func (p *op0Poller) sweep(ctx context.Context) {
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
func (p *op0Poller) idleSince(then time.Time) (idle []*polledConn) {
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
func (p *op0Poller) over() bool {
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
			if c.state.CompareAndSwap(connBusy, connBusyAgain) {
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

func (p *op0Poller) forget(c *polledConn) {
	p.mu.Lock()
	defer p.mu.Unlock()
	delete(p.conns, int32(c.fd))
}

// release gives a busy connection back to its goroutine.
func (p *op0Poller) release(c *polledConn, back handBack) {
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
		return hangUp(c.polled.fd) // the poller sees EOF
	}
	return c.Conn.Close()
}
