package proxy

import (
	"errors"
	"net"
	"syscall"
	"time"
)

// loginTrips bounds the round trips of a probe: TCP, TLS, a full authentication and the questions.
const loginTrips = 10

// loginTime is what the distance to a server adds to the timeout of a login.
func (g *group) loginTime(address string) time.Duration { return loginTrips * g.distances.To(address) }

// mayBeGap reports whether a probe failed as it does during a gap in the network. A refused connection has crossed the network.
func mayBeGap(err error) bool {
	if e, is := errors.AsType[net.Error](err); is && e.Timeout() {
		return true
	}
	return errors.Is(err, syscall.EHOSTUNREACH) || errors.Is(err, syscall.ENETUNREACH)
}
