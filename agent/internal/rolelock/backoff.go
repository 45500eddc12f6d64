package rolelock

import (
	"time"

	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/wait"
)

// Pauses after a change of the server that failed; they double.
const (
	firstPause = 400 * time.Millisecond
	lastPause  = 5 * time.Second
)

// Backoff delays the retries of a change that a grant asks for. A new stamp resets the delay.
type Backoff struct {
	of    api.Stamp
	until time.Time
	pause time.Duration
}

// Over reports whether the change for that stamp may be tried now.
func (b *Backoff) Over(stamp api.Stamp) bool {
	if b.of != stamp {
		*b = Backoff{of: stamp}
	}
	return !time.Now().Before(b.until)
}

// Pause returns the current delay.
func (b *Backoff) Pause() time.Duration { return b.pause }

// Ended records an attempt's outcome.
func (b *Backoff) Ended(err error) {
	if err == nil {
		b.pause, b.until = 0, time.Time{}
		return
	}
	b.pause = wait.Backoff{Min: firstPause, Max: lastPause}.After(b.pause)
	b.until = time.Now().Add(b.pause)
}
