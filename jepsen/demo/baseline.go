package main

import (
	"context"
	"time"

	"github.com/zerokeeper/zero/jepsen/fleet/load"
)

const (
	steady  = 2 * time.Second // of undisturbed writes before each event
	sample  = steady / 2      // the time over which the demo judges the machine
	slowest = 16 * every      // the longest time between two writes of a connection
)

// baseline lets the clients write undisturbed, and halves their rate until the machine keeps up. Otherwise the next event's
// pause would measure the queue of overdue writes.
func (d *demo) baseline(ctx context.Context, r *report) error {
	calmSince := time.Now()
	for time.Since(calmSince) < steady {
		begin := time.Now()
		if err := wait(ctx, sample); err != nil {
			return err
		}
		if tooFast(d.load.Every(), d.load.Latency(load.Span{From: begin, To: time.Now()}, 50)) {
			d.load.Halve()
			d.say("the machine is busy, so the clients go down to %d writes a second", clients*time.Second/d.load.Every())
			calmSince = time.Now()
		}
	}
	r.undisturbed = append(r.undisturbed, ms(d.load.Latency(load.Span{From: calmSince, To: time.Now()}, 50)))
	return nil
}

// tooFast reports whether the rate should be halved. A connection that is busy for over half of its time catches up too slowly
// after a pause. A median of 0 means that no write was acknowledged.
func tooFast(interval, median time.Duration) bool {
	return interval < slowest && (median == 0 || median > interval/2)
}
