package upstream

import (
	"time"

	"github.com/zerokeeper/zero/transport/gtid"
)

// maxPending bounds the positions that a lagging server has yet to reach.
const maxPending = 1024

// lag knows when the source last had nothing that the server lacks. It uses only this host's clock.
type lag struct {
	level   time.Time // zero: unknown
	pending []reading // the oldest first
}

type reading struct {
	at       time.Time
	position gtid.Set
}

func (l *lag) add(at time.Time, position gtid.Set) {
	if n := len(l.pending); n > 0 && l.pending[n-1].position.Equal(position) {
		l.pending[n-1].at = at
		return
	}
	if len(l.pending) == maxPending {
		l.thin()
	}
	l.pending = append(l.pending, reading{at, position})
}

// thin keeps at most half of the readings, evenly spread in time. A missing reading can only overstate the lag.
func (l *lag) thin() {
	gap := l.pending[len(l.pending)-1].at.Sub(l.pending[0].at) / (maxPending / 2)
	kept := l.pending[:1]
	for _, r := range l.pending[1:] {
		if r.at.Sub(kept[len(kept)-1].at) > gap {
			kept = append(kept, r)
		}
	}
	l.pending = kept
}

// reach notes the server's position.
func (l *lag) reach(applied gtid.Set) {
	for len(l.pending) > 0 && applied.Covers(l.pending[0].position) {
		l.level, l.pending = l.pending[0].at, l.pending[1:]
	}
}

// ms returns api.SourceSighting.LagMS.
func (l *lag) ms(now time.Time) int64 {
	if l.level.IsZero() {
		return -1
	}
	return now.Sub(l.level).Milliseconds()
}
