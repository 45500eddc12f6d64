package wire

import (
	"context"
	"net"
	"sync"
	"time"
)

// keepBuffer is the largest write buffer that is kept for the next batch.
const keepBuffer = 64 * 1024

// outbox is the write half of an invoker. Senders append frames to one buffer. A flush writes that buffer in one
// system call, while the other buffer collects the next batch. A frame's stream position later shows whether it
// was sent.
type outbox struct {
	conn     net.Conn
	counters *Counters
	timeout  time.Duration // a write gets one to two times this
	limit    int           // bytes in buf above which senders wait
	release  func(id uint64)
	wake     chan struct{} // holds one token when the writer should flush

	mu       sync.Mutex
	buf      []byte
	spare    []byte
	queued   uint64        // stream position of buf's end
	written  uint64        // stream position up to which the kernel took the bytes
	frames   int64         // in buf
	flushing bool          // one goroutine is between taking buf and finding it empty
	changed  chan struct{} // closed at the next change of the fields above; nil: no one waits
	err      error         // set once; nothing is written any more

	deadlineSet time.Time // when the write deadline was last set; flushing goroutine only
}

// urgency is how put treats a full buffer.
type urgency int

const (
	patient   urgency = iota // wait for room, until ctx or the connection ends
	urgent                   // never wait: twice the limit, then ErrOverload
	leisurely                // wait until little is queued
)

// put buffers m as one frame and returns the stream position of its end. The caller then calls flush or signal.
// With releasing, put also releases the answered request atomically, so a peer within its limit is never refused.
func (o *outbox) put(ctx context.Context, m *Message, u urgency, releasing bool) (end uint64, err error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	limit := o.limit
	if u == leisurely {
		limit = min(limit, streamQueue)
	}
	for o.err == nil && len(o.buf) >= limit {
		if u == urgent {
			if len(o.buf) < 2*o.limit {
				break
			}
			return 0, ErrOverload
		}
		if err := o.wait(ctx); err != nil {
			return 0, err
		}
	}
	if o.err != nil {
		return 0, o.err
	}
	if err := o.add(m); err != nil {
		return 0, err
	}
	if releasing {
		o.release(m.ID)
	}
	return o.queued, nil
}

// add appends m as one frame. mu is held.
func (o *outbox) add(m *Message) error {
	start := len(o.buf)
	buf, err := AppendMessage(beginFrame(o.buf), m)
	if err == nil {
		err = sealFrame(buf, start, OpInvoke, RandomMask())
	}
	if err != nil {
		o.buf = buf[:start]
		return err
	}
	o.buf = buf
	o.queued += uint64(len(buf) - start)
	o.frames++
	return nil
}

// offer buffers m and writes as much as the socket accepts at once; the writer sends the rest. If offer would
// block or the connection has ended, it does nothing and returns false.
func (o *outbox) offer(m *Message) bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.err != nil || len(o.buf) >= min(o.limit, streamQueue) || o.add(m) != nil {
		return false
	}
	if o.flushing {
		return true // the running flush writes m
	}
	if s, ok := o.conn.(*socket); ok {
		o.flushing = true
		o.writeOnce(s.writeNow)
		o.flushing = false
		o.broadcast()
	}
	if len(o.buf) > 0 || o.err != nil {
		o.signal()
	}
	return true
}

// wait returns at the next change, with mu held before and after.
func (o *outbox) wait(ctx context.Context) error {
	if o.changed == nil {
		o.changed = make(chan struct{})
	}
	changed := o.changed
	o.mu.Unlock()
	defer o.mu.Lock()
	select {
	case <-changed:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// broadcast ends all waits. mu is held.
func (o *outbox) broadcast() {
	if o.changed != nil {
		close(o.changed)
		o.changed = nil
	}
}

// signal asks the writer to flush.
func (o *outbox) signal() {
	select {
	case o.wake <- struct{}{}:
	default:
	}
}

// flush writes until the buffer is empty and returns the first write error. If another goroutine is flushing,
// flush returns at once and leaves the buffer to that goroutine.
func (o *outbox) flush() error {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.flushing {
		return nil
	}
	o.flushing = true
	for len(o.buf) > 0 && o.err == nil {
		o.writeOnce(o.conn.Write)
	}
	o.flushing = false
	o.broadcast()
	return o.err
}

// writeOnce passes the buffer to write. After a short write, the remainder goes before any newer frames. flushing
// is set, and mu is held on entry and return.
func (o *outbox) writeOnce(write func([]byte) (int, error)) {
	batch, frames := o.buf, o.frames
	o.buf, o.spare, o.frames = o.spare[:0], nil, 0
	o.broadcast()
	o.mu.Unlock()
	err := o.extend()
	n := 0
	if err == nil {
		n, err = write(batch)
	}
	o.counters.Writes.Add(1)
	o.counters.FramesOut.Add(frames)
	o.counters.BytesOut.Add(int64(n))
	o.mu.Lock()
	o.written += uint64(n)
	if err != nil && o.err == nil {
		o.err = &connError{err}
	}
	if err == nil && n < len(batch) {
		o.buf = append(batch[n:], o.buf...)
		return
	}
	if cap(batch) <= keepBuffer {
		o.spare = batch[:0]
	}
}

// extend renews the write deadline only when half has elapsed: each renewal costs as much as a small write.
func (o *outbox) extend() error {
	now := time.Now()
	if now.Sub(o.deadlineSet) <= o.timeout {
		return nil
	}
	o.deadlineSet = now
	return o.conn.SetWriteDeadline(now.Add(2 * o.timeout))
}

// fail makes every later put fail with err.
func (o *outbox) fail(err error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.err == nil {
		o.err = err
	}
	o.broadcast()
}

// awaitWrite waits for any write in flight and returns the bytes written. Call fail and close the connection first.
func (o *outbox) awaitWrite() (written uint64) {
	o.mu.Lock()
	defer o.mu.Unlock()
	for o.flushing {
		if err := o.wait(context.Background()); err != nil {
			break
		}
	}
	return o.written
}

// drained waits until the buffer is written, or until ctx or the connection ends.
func (o *outbox) drained(ctx context.Context) error {
	o.mu.Lock()
	defer o.mu.Unlock()
	for o.err == nil && (o.flushing || len(o.buf) > 0) {
		if err := o.wait(ctx); err != nil {
			return err
		}
	}
	return o.err
}
