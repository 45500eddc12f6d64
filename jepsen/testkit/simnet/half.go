package simnet

import (
	"io"
	"net"
	"os"
	"sync"
	"syscall"
	"time"
)

// maxInFlight bounds the unread bytes of one direction. The Write after the one that reaches it waits.
const maxInFlight = 4 << 20

// half is one direction of a connection. Bytes arrive after the link's delay, unless the link is blocked.
type half struct {
	link Link

	mu            sync.Mutex
	chunks        []chunk
	bytes         int
	free          time.Time // when all that was written is sent
	last          time.Time // when the newest chunk arrives; they stay in order
	finished      bool      // the writer closed
	deaf          bool      // the reader closed
	broken        error
	readDeadline  time.Time
	writeDeadline time.Time
	readable      chan struct{} // holds one wake-up token
	writable      chan struct{}
}

type chunk struct {
	data    []byte
	arrives time.Time
}

func newHalf(l Link) *half {
	return &half{link: l, readable: make(chan struct{}, 1), writable: make(chan struct{}, 1)}
}

// poke wakes the waiter.
func poke(c chan struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

func (h *half) read(p []byte) (int, error) {
	for {
		n, until, err := h.tryRead(p)
		if n > 0 || err != nil || len(p) == 0 {
			poke(h.readable) // another goroutine may wait to read too
			return n, err
		}
		waitToken(h.readable, until)
	}
}

// tryRead returns the arrived bytes, or the time to wait until. Zero means no deadline.
func (h *half) tryRead(p []byte) (n int, until time.Time, err error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	now, open := time.Now(), !h.link.Blocked()
	switch {
	case h.broken != nil:
		return 0, until, h.broken
	case h.deaf:
		return 0, until, net.ErrClosed
	case !h.readDeadline.IsZero() && !now.Before(h.readDeadline):
		return 0, until, os.ErrDeadlineExceeded
	case open && len(h.chunks) > 0 && !h.chunks[0].arrives.After(now):
		return h.take(p, now), until, nil
	case open && len(h.chunks) == 0 && h.finished:
		return 0, until, io.EOF
	}
	until = h.readDeadline
	if open && len(h.chunks) > 0 && (until.IsZero() || h.chunks[0].arrives.Before(until)) {
		until = h.chunks[0].arrives
	}
	return 0, until, nil
}

// take copies what arrived by now.
func (h *half) take(p []byte, now time.Time) int {
	n := 0
	for n < len(p) && len(h.chunks) > 0 && !h.chunks[0].arrives.After(now) {
		c := copy(p[n:], h.chunks[0].data)
		n += c
		if c == len(h.chunks[0].data) {
			h.chunks[0] = chunk{}
			h.chunks = h.chunks[1:]
		} else {
			h.chunks[0].data = h.chunks[0].data[c:]
		}
	}
	h.bytes -= n
	poke(h.writable)
	return n
}

func (h *half) write(p []byte) (int, error) {
	for {
		done, until, err := h.tryWrite(p)
		if done || err != nil {
			poke(h.writable) // another goroutine may wait to write too
		}
		if err != nil {
			return 0, err
		}
		if done {
			return len(p), nil
		}
		waitToken(h.writable, until)
	}
}

func (h *half) tryWrite(p []byte) (done bool, until time.Time, err error) {
	sending, delay := h.link.Transit(len(p))
	h.mu.Lock()
	defer h.mu.Unlock()
	now := time.Now()
	switch {
	case h.broken != nil:
		return false, until, h.broken
	case h.finished:
		return false, until, net.ErrClosed
	case !h.writeDeadline.IsZero() && !now.Before(h.writeDeadline):
		return false, until, os.ErrDeadlineExceeded
	case h.deaf && !h.link.Blocked():
		return false, until, syscall.EPIPE
	case len(p) == 0:
		return true, until, nil
	case h.bytes >= maxInFlight:
		return false, h.writeDeadline, nil
	}
	if h.free.Before(now) {
		h.free = now
	}
	h.free = h.free.Add(sending)
	arrives := h.free.Add(delay)
	if arrives.Before(h.last) {
		arrives = h.last
	}
	h.last = arrives
	h.chunks = append(h.chunks, chunk{append([]byte(nil), p...), arrives})
	h.bytes += len(p)
	poke(h.readable)
	return true, until, nil
}

func (h *half) setReadDeadline(t time.Time) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.readDeadline = t
	poke(h.readable)
}

func (h *half) setWriteDeadline(t time.Time) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.writeDeadline = t
	poke(h.writable)
}

func (h *half) closeRead() {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.deaf = true
	poke(h.readable)
	poke(h.writable)
}

func (h *half) closeWrite() {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.finished = true
	poke(h.readable)
	poke(h.writable)
}

// reset breaks the direction at once: what was on the way is lost.
func (h *half) reset() {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.broken, h.chunks, h.bytes = syscall.ECONNRESET, nil, 0
	poke(h.readable)
	poke(h.writable)
}

// ended reports whether the direction is broken or closed at both ends.
func (h *half) ended() bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.broken != nil || (h.finished && h.deaf)
}

// waitToken waits for a token or a deadline. Zero means no deadline.
func waitToken(token <-chan struct{}, until time.Time) {
	if until.IsZero() {
		<-token
		return
	}
	t := time.NewTimer(time.Until(until))
	defer t.Stop()
	select {
	case <-token:
	case <-t.C:
	}
}
