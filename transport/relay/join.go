package relay

import (
	"cmp"
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"
)

const (
	// DefaultHalfClose is the default of Options.HalfClose.
	DefaultHalfClose = 10 * time.Minute
	// lastWords bounds the delivery of what a peer sent before it stopped taking bytes, such as an error page.
	lastWords = time.Second
)

// Why a relay resets its connections.
var (
	ErrIdle       = errors.New("no bytes moved within the idle timeout")
	ErrHalfClosed = errors.New("one side has closed, and no bytes moved within the half-close timeout")
)

// Options are the limits of one relay.
type Options struct {
	Idle      time.Duration // longest silence in both directions; 0: only TCP keep-alive ends a silent relay
	HalfClose time.Duration // longest silence after one direction has ended; 0: DefaultHalfClose
	Up, Down  Flow          // from the client, and to the client
}

// Flow limits and counts one direction. Relays may share both fields, and both may be nil.
type Flow struct {
	Limit *Limiter
	Bytes *atomic.Int64
}

// Join relays until both directions have ended, and closes both connections. After an error, a timeout or the end
// of ctx, Join resets both connections and returns the cause.
func Join(ctx context.Context, client, target Conn, o Options) error {
	done := make(chan error, 1)
	p := newPair(ctx, client, target, o, func(err error) { done <- err })
	go p.down.run()
	p.up.run()
	return <-done
}

// Start is Join in the background, and calls done with the result. The caller's goroutine can then end. That frees
// its stack, which would be most of an idle relay's memory.
func Start(ctx context.Context, client, target Conn, o Options, done func(error)) {
	p := newPair(ctx, client, target, o, done)
	go p.down.run()
	go p.up.run()
}

// pair is a running relay.
type pair struct {
	up, down        pump
	idle, halfClose time.Duration
	done            func(error)
	unwatch         func() bool
	aborted         chan struct{}

	mu      sync.Mutex
	timer   *time.Timer
	running int   // directions
	probing bool  // keep-alive is on
	closed  bool  // both connections
	err     error // the first
}

func newPair(ctx context.Context, client, target Conn, o Options, done func(error)) *pair {
	p := &pair{idle: o.Idle, halfClose: cmp.Or(o.HalfClose, DefaultHalfClose), done: done, aborted: make(chan struct{}), running: 2}
	c, t := socketOf(client), socketOf(target)
	Unfinished(c)
	Unfinished(t)
	p.up = pump{Flow: o.Up, pair: p, from: c, to: t, greeted: true} // a client rarely ends with its first message
	p.down = pump{Flow: o.Down, pair: p, from: t, to: c}
	p.up.active.Store(int64(now()))
	p.down.active.Store(p.up.active.Load())
	p.mu.Lock()
	defer p.mu.Unlock()
	p.timer = time.AfterFunc(min(probeEvery, p.halfClose, cmp.Or(p.idle, p.halfClose)), p.check)
	p.unwatch = context.AfterFunc(ctx, func() { p.abort(context.Cause(ctx)) })
	return p
}

// check enforces the timeouts. It runs at least once per half-close timeout, so a half-close needs no timer.
// The first check enables keep-alive, which saves short connections eight system calls.
func (p *pair) check() {
	p.mu.Lock()
	defer p.mu.Unlock()
	silence := min(p.up.silence(), p.down.silence())
	next, cause := p.halfClose, ErrHalfClosed
	if p.running == 1 {
		next -= silence
	}
	if p.idle > 0 && p.idle-silence < next {
		next, cause = p.idle-silence, ErrIdle
	}
	if p.closed || p.err != nil || next <= 0 {
		p.reset(cause)
		return
	}
	p.timer.Reset(next)
	if !p.probing {
		p.probing = true
		_, _ = KeepAlive(p.up.from.raw), KeepAlive(p.up.to.raw) // fails only on a closed connection
	}
}

func (p *pair) abort(cause error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.reset(cause)
}

// reset needs mu. It does nothing after the connections are closed.
func (p *pair) reset(cause error) {
	if p.closed {
		return
	}
	if p.err == nil {
		p.err = cause
	}
	p.closed = true
	close(p.aborted)
	Reset(p.up.from)
	Reset(p.up.to)
}

// halfClosed reports whether one direction has ended cleanly.
func (p *pair) halfClosed() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.running == 1 && p.err == nil
}

// ended is the last call of each direction, with the error of its last write.
func (p *pair) ended(writeErr error) {
	p.mu.Lock()
	if writeErr != nil && p.err == nil {
		p.err = writeErr
		p.timer.Reset(lastWords)
	}
	if p.running--; p.running > 0 {
		p.mu.Unlock()
		return
	}
	p.timer.Stop()
	p.unwatch()
	err := p.err
	if err != nil {
		p.reset(err)
	}
	p.closed = true
	p.mu.Unlock()
	if err == nil {
		_, _ = p.up.from.Close(), p.up.to.Close() // every byte is written
	}
	p.done(err)
}

// sleep waits for d, or until the relay is reset.
func (p *pair) sleep(d time.Duration) {
	select {
	case <-time.After(d):
	case <-p.aborted:
	}
}
