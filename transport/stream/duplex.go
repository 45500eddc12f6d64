package stream

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"
)

// halfCloseTimeout is the least time that a half-closed stream may stay silent. It is reset within twice that time.
const halfCloseTimeout = 10 * time.Minute

var errHalfClosed = errors.New("the half-closed stream was silent for 10 minutes")

// Meter counts payload bytes as they pass. Either field may be nil.
type Meter struct {
	In  func(n int) // bytes read from the first stream of the call
	Out func(n int) // bytes written to that stream
}

// duplex runs the two directions of a relay, and bounds the one that ends last.
type duplex struct {
	abort func() // closes both sides, which ends both directions
	moved atomic.Bool

	mu    sync.Mutex
	ended int // directions
	err   error
	timer *time.Timer
}

// run returns the first error once both directions have ended. No call of abort follows its return.
func (d *duplex) run(ctx context.Context, one, other func() error) error {
	defer d.watch(ctx)()
	var second sync.WaitGroup
	second.Go(func() { d.finish(other()) })
	d.finish(one())
	second.Wait()
	return d.err
}

// watch aborts the relay when ctx ends.
func (d *duplex) watch(ctx context.Context) (stop func() bool) {
	return context.AfterFunc(ctx, func() {
		d.mu.Lock()
		defer d.mu.Unlock()
		d.cut(context.Cause(ctx))
	})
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
