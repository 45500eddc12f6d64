package transport

import (
	"time"

	"github.com/zerokeeper/zero/transport/wait"
)

const (
	// elections is how long the keepers are presumed to be electing after a
	// steady connection is lost.
	elections = 3 * time.Second
	// electing is the longest pause during that time. Leases are running out,
	// and a new leader may appear at any moment.
	electing = 60 * time.Millisecond
)

// pace is the pause between two tries to connect: short while the keepers are likely electing, then a back-off.
type pace struct {
	backoff wait.Backoff
	since   time.Time // when a steady connection was last lost
}

// lost restarts the short pauses.
func (p *pace) lost(now time.Time) {
	p.backoff.Reset()
	p.since = now
}

func (p *pace) pause(now time.Time) time.Duration {
	least, most := p.backoff.Min, p.backoff.Max
	if !p.since.IsZero() && now.Sub(p.since) <= elections {
		p.backoff.Min, p.backoff.Max = min(least, electing), min(most, electing)
	}
	d := p.backoff.Next()
	p.backoff.Min, p.backoff.Max = least, most
	return wait.Jitter(d)
}
