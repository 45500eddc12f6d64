package stream

import (
	"context"
	"errors"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/zerokeeper/zero/transport/relay"
)

// halfCloseTimeout is the least time that a half-closed stream may stay silent. It is reset within twice that time.
const halfCloseTimeout = 10 * time.Minute

var errHalfClosed = errors.New("the half-closed stream was silent for 10 minutes")

// Meter counts payload bytes as they pass. Either field may be nil.
type Meter struct {
	In  func(n int) // bytes read from the first stream of the call
	Out func(n int) // bytes written to that stream
}

// direction is one half of a relay.
type direction struct {
	move   func() error // returns at the end, or errSilent
	source net.Conn     // from relay.Direct; where the direction parks
}

// duplex runs the two directions of a relay, and bounds the one that ends last.
type duplex struct {
	streams []*Stream   // detached if the relay outlives run
	abort   func()      // closes both sides, which ends both directions
	done    func(error) // gets the first error; no call of abort follows

	unwatch func() bool
	users   atomic.Int32 // run, and each direction that has parked
	moved   atomic.Bool

	mu    sync.Mutex
	ended int // directions
	err   error
	timer *time.Timer
}

// run returns once each direction has ended or parked. The end of ctx aborts the relay.
func (d *duplex) run(ctx context.Context, one, other direction) {
	d.unwatch = context.AfterFunc(ctx, func() {
		d.mu.Lock()
		defer d.mu.Unlock()
		d.cut(context.Cause(ctx))
	})
	d.users.Add(1)
	var second sync.WaitGroup
	second.Go(func() { d.drive(other) })
	d.drive(one)
	second.Wait()
	if d.users.Load() > 1 {
		for _, s := range d.streams {
			s.conn.detached = true
		}
		afterParking()
	}
	d.leave()
}

func (d *duplex) drive(way direction) {
	if err := way.move(); err != errSilent {
		d.finish(err)
		return
	}
	d.users.Add(1)
	relay.Park(way.source, func() {
		d.drive(way)
		d.leave()
	})
}

func (d *duplex) leave() {
	if d.users.Add(-1) == 0 {
		d.unwatch()
		d.done(d.err)
	}
}

// count records n bytes of progress.
func (d *duplex) count(meter func(int), n int) {
	d.moved.Store(true)
	if meter != nil {
		meter(n)
	}
}

// fail records the cause of an abort, ahead of the errors that the abort brings about.
func (d *duplex) fail(err error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.err == nil {
		d.err = err
	}
}

func (d *duplex) finish(err error) {
	d.fail(err)
	d.mu.Lock()
	defer d.mu.Unlock()
	switch d.ended++; {
	case d.ended == 2:
		d.timer.Stop()
	case err != nil:
		d.timer = time.AfterFunc(resetGrace, d.expire)
	default:
		d.moved.Store(false)
		d.timer = time.AfterFunc(halfCloseTimeout, d.expire)
	}
}

func (d *duplex) expire() {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.ended < 2 && d.err == nil && d.moved.Swap(false) {
		d.timer.Reset(halfCloseTimeout)
		return
	}
	d.cut(errHalfClosed)
}

// cut needs d.mu.
func (d *duplex) cut(cause error) {
	if d.ended == 2 {
		return
	}
	if d.err == nil {
		d.err = cause
	}
	d.abort()
}
