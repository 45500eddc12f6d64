package tcpalive

import (
	"net"
	"net/netip"
	"time"

	"github.com/zerokeeper/zero/transport/resolve"
)

const (
	// Every is the longest silence of a marked connection whose host runs.
	Every = time.Second
	// GiveUp is how long a proxy keeps a connection that gets no answer.
	GiveUp = 30 * time.Second

	// markedMSS is just below the segment size of IPv6's smallest MTU, so that no tunnel or router lowers it.
	// Agents rely on it and on Every, so neither can change.
	markedMSS = 1219
)

// Dialer returns the dialer for a proxy's connections to servers.
func Dialer() resolve.Dialer {
	probes := net.KeepAliveConfig{Enable: true, Idle: Every, Interval: Every, Count: int(GiveUp / Every)}
	return resolve.Dialer{Net: net.Dialer{Control: mark, KeepAliveConfig: probes}}
}

// Socket is the server's end of an established connection.
type Socket struct {
	ID       uint64 // never reused while the host runs
	Peer     netip.AddrPort
	Local    bool          // the peer is on this host
	Marked   bool          // the peer has used Dialer
	Received uint32        // segments, including probes
	Unread   uint32        // bytes that the server has not read
	Idle     time.Duration // since data has passed in either direction
}
