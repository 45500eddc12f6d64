package relay

import (
	"cmp"
	"context"
	"io"
	"net"
	"sync"
	"sync/atomic"
	"time"
)

// secureBuffer holds two TLS records.
const secureBuffer = 32 << 10

// Secure is a TLS connection directly above a [Conn], such as a *tls.Conn. Put [Direct] between them, or a reset may look like a clean end.
type Secure interface {
	io.ReadWriter
	NetConn() net.Conn
}

// JoinSecure is [Join] for relays in which one side or both are a [Secure], and any other side is a [Conn].
// The bytes pass through this process, and each direction needs a goroutine.
func JoinSecure(ctx context.Context, client, target io.ReadWriter, o Options) error {
	ctx, fail := context.WithCancelCause(ctx)
	defer fail(nil)
	r := &secureRelay{ctx: ctx, ended: make(chan struct{}, 2)}
	r.active.Store(int64(now()))
	sockets := []Conn{below(client), below(target)}
	for _, s := range sockets {
		Unfinished(s)
		probe(s)
	}
	client, target = noticingResets(client), noticingResets(target)
	var directions sync.WaitGroup
	run := func(to, from io.ReadWriter, f Flow) {
		directions.Go(func() {
			if err := r.copy(to, from, f); err != nil {
				fail(err)
				return
			}
			r.ended <- struct{}{}
		})
	}
	run(target, client, o.Up)
	run(client, target, o.Down)
	err := r.supervise(o)
	fail(err)
	for _, s := range sockets {
		if err == nil {
			Finished(s)
		}
		_ = s.Close() // every byte is with the kernel, or the relay has failed
	}
	directions.Wait()
	return err
}

func below(c io.ReadWriter) Conn {
	if secure, ok := c.(Secure); ok {
		return secure.NetConn().(Conn)
	}
	return c.(Conn)
}

type secureRelay struct {
	ctx    context.Context
	active atomic.Int64  // time of the last progress, by now
	ended  chan struct{} // gets a value for each direction that has ended cleanly
}

// supervise returns nil once both directions have ended, and otherwise why the relay must be reset.
func (r *secureRelay) supervise(o Options) error {
	halfClose := cmp.Or(o.HalfClose, DefaultHalfClose)
	for running := 2; running > 0; {
		limit, cause := o.Idle, ErrIdle
		if running == 1 && (limit == 0 || halfClose < limit) {
			limit, cause = halfClose, ErrHalfClosed
		}
		var due <-chan time.Time
		if limit > 0 {
			left := limit - (now() - time.Duration(r.active.Load()))
			if left <= 0 {
				return cause
			}
			due = time.After(left)
		}
		select {
		case <-r.ctx.Done():
			return context.Cause(r.ctx)
		case <-r.ended:
			running--
		case <-due:
		}
	}
	return nil
}

// copy moves one direction, and passes its end on. A failed write leaves the other direction time for the peer's last words.
func (r *secureRelay) copy(to, from io.ReadWriter, f Flow) error {
	buffer := make([]byte, secureBuffer)
	for {
		n, err := from.Read(buffer[:min(len(buffer), f.Limit.portion())])
		if n > 0 {
			at := now()
			due := f.Limit.reserve(n, at)
			r.moved(due)
			r.pause(due - at)
			if _, err := to.Write(buffer[:n]); err != nil {
				r.pause(lastWords)
				return err
			}
			r.moved(now())
			if f.Bytes != nil {
				f.Bytes.Add(int64(n))
			}
		}
		if err == io.EOF {
			r.moved(now())
			return below(to).CloseWrite() // TLS's own last message would wait only 5 s for a slow peer
		}
		if err != nil {
			return err
		}
	}
}

// moved notes progress. A wait for the limiter is progress in the future.
func (r *secureRelay) moved(at time.Duration) {
	for last := r.active.Load(); int64(at) > last && !r.active.CompareAndSwap(last, int64(at)); {
		last = r.active.Load()
	}
}

func (r *secureRelay) pause(d time.Duration) {
	if d > 0 {
		select {
		case <-time.After(d):
		case <-r.ctx.Done():
		}
	}
}
