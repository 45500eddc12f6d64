package cluster

import (
	"errors"
	"net"
	"os"
	"time"
)

// maxRepeated bounds the bytes of a request that is kept for a second try. Votes and heartbeats are far smaller.
const maxRepeated = 4 << 10

// outbound is a dialled Raft connection that replaces itself when its certificate is outdated, or when the peer has restarted.
// Otherwise an RPC would fail for each connection in raft's pool, and one lost vote costs another round of the election.
// raft uses a connection from one goroutine at a time.
type outbound struct {
	*trackedConn
	redial func() (*trackedConn, error)

	begun    bool      // bytes of a request were written, and no answer was read since
	deadline time.Time // raft sets it before each RPC

	repeatable bool   // the connection has answered before, and request is complete
	request    []byte // written since the last answer
}

// SetDeadline also applies to a replacement.
func (c *outbound) SetDeadline(t time.Time) error {
	c.deadline = t
	return c.trackedConn.SetDeadline(t)
}

// Write sends a part of a request.
func (c *outbound) Write(p []byte) (int, error) {
	if proved, ok := c.Conn.(ProvedConn); ok && !c.begun && proved.Outdated() {
		if err := c.replace(); err != nil {
			return 0, err
		}
	}
	c.begun = true
	c.asking.Store(true)
	if c.repeatable = c.repeatable && len(c.request)+len(p) <= maxRepeated; c.repeatable {
		c.request = append(c.request, p...)
	}
	n, err := c.trackedConn.Write(p)
	if c.stale(err) {
		if err = c.repeat(); err == nil {
			n = len(p)
		}
	}
	return n, err
}

// Read receives a part of an answer.
func (c *outbound) Read(p []byte) (int, error) {
	n, err := c.trackedConn.Read(p)
	if n == 0 && c.stale(err) {
		if err = c.repeat(); err == nil {
			n, err = c.trackedConn.Read(p)
		}
	}
	c.asking.Store(false)
	c.begun, c.repeatable, c.request = false, err == nil, c.request[:0]
	return n, err
}

// stale reports whether err may mean that the connection ended while it was idle.
func (c *outbound) stale(err error) bool {
	endedHere := errors.Is(err, os.ErrDeadlineExceeded) || errors.Is(err, net.ErrClosed)
	return err != nil && c.begun && c.repeatable && !endedHere
}

// repeat sends the request over a new connection. Raft tolerates a request that arrives twice.
func (c *outbound) repeat() error {
	if err := c.replace(); err != nil {
		return err
	}
	_, err := c.trackedConn.Write(c.request)
	return err
}

func (c *outbound) replace() error {
	c.repeatable = false
	next, err := c.redial()
	if err != nil {
		return err
	}
	_ = c.trackedConn.Close() // it is idle or broken
	c.trackedConn = next
	return next.SetDeadline(c.deadline)
}
