package cluster

import (
	"context"
	"maps"
	"slices"

	"github.com/hashicorp/raft"
)

// pendingDial is a Raft connection that is being made.
type pendingDial struct {
	to     raft.ServerID
	cancel context.CancelFunc
}

// dialling reports whether a connection to that member is being made.
func (s *stream) dialling(id raft.ServerID) (found bool) {
	for d := range s.dials.Range {
		found = found || d.(*pendingDial).to == id
	}
	return found
}

// withdraw ends all dials and all requests that wait for an answer. A leader calls it when it has lost its majority. Its
// heartbeats would otherwise arrive when the network returns, and the others would follow it for one more timeout.
func (s *stream) withdraw() {
	s.mu.Lock()
	conns := slices.Collect(maps.Keys(s.conns))
	s.mu.Unlock()
	for _, c := range conns {
		if !c.asking.Load() {
			continue
		}
		if tcp, ok := c.Conn.(interface{ SetLinger(int) error }); ok {
			_ = tcp.SetLinger(0) // the kernel drops what it has not delivered; fails only on a closed connection
		}
		_ = c.Close() // the request fails, and raft reports that
	}
	for d := range s.dials.Range {
		d.(*pendingDial).cancel()
	}
}
