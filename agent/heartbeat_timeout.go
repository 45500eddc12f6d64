package agent

import (
	"errors"
	"time"
)

var errNotConnected = errors.New("not connected to a keeper that leads")

// connected fails if the link knows that it has no connection. A lease starts when the heartbeat is sent (R10), so
// waiting for a connection would shorten the lease.
func connected(link Link) error {
	if l, knows := link.(interface{ Connected() bool }); knows && !l.Connected() {
		return errNotConnected
	}
	return nil
}

func (a *Agent) beatInterval() time.Duration {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.interval
}

// patience limits a heartbeat to half a lease. A later answer is worth less than a new heartbeat, which another keeper
// may answer.
func (h *holding) patience(most time.Duration) time.Duration {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.times.Lease == 0 {
		return most
	}
	return min(most, h.times.Lease/2)
}
