package wait

import (
	"math/rand/v2"
	"time"
)

// Backoff gives the pauses between attempts: Min, then twice the last pause, up to Max. Next and Reset are for one goroutine.
type Backoff struct {
	Min, Max time.Duration

	last time.Duration
}

// Next returns the pause before the next attempt.
func (b *Backoff) Next() time.Duration {
	b.last = b.After(b.last)
	return b.last
}

// After returns the pause that follows last, and Min after 0. It is for a caller that stores or adjusts the pause itself.
func (b Backoff) After(last time.Duration) time.Duration { return min(max(2*last, b.Min), b.Max) }

// At returns pause number n, counted from 0. It is for a caller that counts its failures.
func (b Backoff) At(n int) time.Duration {
	if n = max(n, 0); b.Min > b.Max>>n {
		return b.Max
	}
	return b.Min << n
}

// Reset makes the next pause Min again.
func (b *Backoff) Reset() { b.last = 0 }

// Jitter takes up to half off a pause at random, so that clients that failed together do not return together.
func Jitter(d time.Duration) time.Duration { return d/2 + rand.N(max(d/2, 0)+1) }
