package main

import (
	"context"
	"time"

	"github.com/zerokeeper/zero/jepsen/fleet/load"
)

const (
	steady  = time.Second // of undisturbed writes before each event
	slowest = 16 * every  // the longest time between two writes of a connection
)

// baseline lets the clients write undisturbed, and halves their rate until the machine keeps up. Otherwise the next event's
// pause would measure the queue of overdue writes.
func (d *demo) baseline(ctx context.Context, r *report) error {
	for {
		begin := time.Now()
		if err := wait(ctx, steady); err != nil {
			return err
		}
		median := d.load.Latency(load.Span{From: begin, To: time.Now()}, 50)
		if !tooFast(d.load.Every(), median) {
			r.undisturbed = append(r.undisturbed, ms(median))
			return nil
		}
		d.load.Halve()
		d.say("the machine is busy, so the clients go down to %d writes a second", clients*time.Second/d.load.Every())
	}
}

// tooFast reports whether the rate should be halved. A connection that is busy for over half of its time catches up too slowly
// after a pause. A median of 0 means that no write was acknowledged.
func tooFast(interval, median time.Duration) bool {
	return interval < slowest && (median == 0 || median > interval/2)
}
