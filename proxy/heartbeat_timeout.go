package proxy

import (
	"errors"
	"time"
)

var errNotConnected = errors.New("not connected to a keeper that leads")

// connected fails if the link reports no connection to a leader. A heartbeat that waits for a
// connection gets a shorter lease (R10).
func connected(link Link) error {
	if l, knows := link.(interface{ Connected() bool }); knows && !l.Connected() {
		return errNotConnected
	}
	return nil
}

// patience returns the timeout of a heartbeat. After half a lease, a new heartbeat gains more than
// a late answer. granted is the length of the last lease, or 0.
func patience(most, granted time.Duration) time.Duration {
	if granted == 0 {
		return most
	}
	return min(most, granted/2)
}
