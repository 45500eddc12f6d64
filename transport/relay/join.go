//go:build linux && !portable

package relay

import (
	"cmp"
	"context"
	"os"
	"sync"
	"time"
)

// Join relays until both directions have ended, and closes both sockets. After an error, a timeout or the end
// of ctx, Join resets both sockets and returns the cause. Join takes the sockets over, so it calls each Close at once.
func Join(ctx context.Context, client, target Conn, o Options) error {
	done := make(chan error, 1)
	Start(ctx, client, target, o, func(err error) { done <- err })
	return <-done
}

// Start is Join in the background, and calls done with the result.
func Start(ctx context.Context, client, target Conn, o Options, done func(error)) {
	p := newPair(o, func(err error) { go done(err) })
	if err := p.target.adopt(target); err != nil {
		Reset(client)
		p.done(err)
	} else if err := p.client.adopt(client); err != nil {
		p.target.fd.reset()
		p.done(err)
	} else {
		p.start(ctx)
	}
}

// pair is a running relay. It has no goroutine: a poller, timers and the context call it through locked.
type pair struct {
	idle, halfClose time.Duration
	done            func(error)

	mu             sync.Mutex
	client, target side
	up, down       pump
	dialing        *Target // until the target is connected
	unwatch        func() bool
	timer          *time.Timer
	active         time.Duration // time of the last progress, by now
	running        int           // directions
	probing        bool          // keep-alive is on
	closed         bool          // both sockets
	err            error         // the first
}

func newPair(o Options, done func(error)) *pair {
	p := &pair{idle: o.Idle, halfClose: cmp.Or(o.HalfClose, DefaultHalfClose), done: done, running: 2}
	p.client.pair, p.target.pair = p, p
	p.up = pump{Flow: o.Up, from: &p.client, to: &p.target}
	p.down = pump{Flow: o.Down, from: &p.target, to: &p.client}
	return p
}

// start runs a pair that has both sockets.
func (p *pair) start(ctx context.Context) {
	p.client.fd.unfinished()
	p.target.fd.unfinished()
	p.locked(func(p *pair) {
		p.moved()
		p.timer = time.AfterFunc(p.firstCheck(), func() { p.locked((*pair).check) })
		p.unwatch = context.AfterFunc(ctx, func() { p.locked(func(p *pair) { p.close(context.Cause(ctx)) }) })
		poller := nextPoller()
		for _, s := range []*side{&p.client, &p.target} {
			var err error
			if s.watch, err = poller.add(s.fd, sideEvents, s); err != nil {
				p.close(err)
				return
			}
		}
	})
}

// locked runs f unless the sockets are closed, because their numbers may then belong to another relay.
// It reports the result if f closes the sockets.
func (p *pair) locked(f func(*pair)) {
	p.mu.Lock()
	if p.closed {
		p.mu.Unlock()
		return
	}
	f(p)
	closed := p.closed
	p.mu.Unlock()
	if closed && p.err != nil {
		go p.done(p.err) // the caller may log the error, and a poller must not wait for that
	} else if closed {
		p.done(nil)
	}
}

// The methods below need mu.

func (p *pair) advance() {
	if p.dialing == nil {
		p.up.turn()
		p.down.turn()
	}
}

func (p *pair) moved() { p.active = max(p.active, now()) }

func (p *pair) firstCheck() time.Duration {
	return min(dialTimeout, p.halfClose, cmp.Or(p.idle, p.halfClose))
}

// check enforces the timeouts. It runs at least once per half-close timeout, so a half-close needs no timer.
// The first check enables keep-alive, which saves short connections eight system calls.
func (p *pair) check() {
	silence := now() - p.active
	if p.dialing != nil {
		p.timer.Reset(min(p.firstCheck(), dialTimeout-silence))
		if silence >= dialTimeout {
			p.unreached(os.ErrDeadlineExceeded)
		}
		return
	}
	next, cause := p.halfClose, ErrHalfClosed
	if p.running == 1 || p.client.gone || p.target.gone {
		next -= silence
	}
	if p.idle > 0 && p.idle-silence < next {
		next, cause = p.idle-silence, ErrIdle
	}
	if p.err != nil || next <= 0 {
		p.close(cause)
		return
	}
	if p.client.gone || p.target.gone {
		if p.up.abandoned() || p.down.abandoned() {
			p.close(errGone)
			return
		}
		next = min(next, lastWords)
	}
	p.timer.Reset(next)
	if !p.probing {
		p.probing = true
		_, _ = p.client.fd.keepAlive(), p.target.fd.keepAlive() // an open TCP socket accepts the options
	}
}

// ended is the last call of each direction, with the error of its last write.
func (p *pair) ended(direction *pump, writeErr error) {
	direction.over = true
	p.moved()
	if writeErr != nil && p.err == nil {
		p.err = writeErr
		p.timer.Reset(lastWords)
	}
	if p.running--; p.running == 0 {
		p.close(nil)
	}
}

// close closes both sockets. After an error, both peers see a reset.
func (p *pair) close(cause error) {
	if p.err == nil {
		p.err = cause
	}
	if p.err != nil {
		p.client.fd.unfinished()
		p.target.fd.unfinished()
	}
	p.release()
}

func (p *pair) release() {
	p.closed = true
	p.timer.Stop()
	p.unwatch()
	for _, direction := range []*pump{&p.down, &p.up} {
		direction.release()
		direction.to.fd.close()
		direction.to.watch.forget()
	}
}
