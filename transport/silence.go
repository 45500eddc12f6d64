package transport

import (
	"time"

	"github.com/zerokeeper/zero/transport/wire"
)

// A leader that has been silent for quiet gets a ping every pingAgain. A later ping makes TCP resend a lost one at once, so
// that the loss of single packets does not count as silence.
const (
	quiet     = 200 * time.Millisecond
	pingAgain = 40 * time.Millisecond
	lostPings = 3
)

// silence tells when to look for another route. That is much earlier than the keepalive may end a connection, because the
// connection stays in use until the leader has answered over another route.
type silence struct {
	inv       *wire.Invoker
	roundTrip time.Duration

	heard time.Time
	pings int // since heard; counted instead of timed, so that a pause of this process is no silence
}

// look sends a ping if one is due, and returns the pause before the next look.
func (s *silence) look() time.Duration {
	if heard := s.inv.Heard(); !heard.Equal(s.heard) {
		s.heard, s.pings = heard, 0
	}
	if left := quiet - time.Since(s.heard); left > 0 {
		return left
	}
	s.pings++
	if err := s.inv.SendPing(); err != nil {
		s.inv.Stop(err)
	}
	return pingAgain
}

// lasts reports whether the answers to lostPings pings are overdue.
func (s *silence) lasts() bool {
	return s.pings > lostPings+int(min(s.roundTrip, quiet)/pingAgain) && s.inv.Heard().Equal(s.heard)
}
