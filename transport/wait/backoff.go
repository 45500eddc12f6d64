package wait

import (
	"math/rand/v2"
	"time"
)

// Backoff gives the pauses between attempts: Min, then twice the last pause, up to Max. It is for one goroutine.
type Backoff struct {
	Min, Max time.Duration

	last time.Duration
}

// Next returns the pause before the next attempt.
func (b *Backoff) Next() time.Duration {
	b.last = min(max(2*b.last, b.Min), b.Max)
	return b.last
}

// Reset makes the next pause Min again.
func (b *Backoff) Reset() { b.last = 0 }

// Jitter takes up to half off a pause at random, so that clients that failed together do not return together.
func Jitter(d time.Duration) time.Duration { return d/2 + rand.N(max(d/2, 0)+1) }
