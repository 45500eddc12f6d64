package gate

import (
	"slices"
	"time"
)

// past is what helps a session to judge, afterwards, why its server connection has ended.
type past struct {
	moved    time.Time
	stopping []string
	answered contact // the latest probe that a primary has answered
	silent   contact // the same for the latest primary that has stopped answering; it outlasts the failover
}

type contact struct {
	address string
	at      time.Time
}

// Moved returns when one primary last replaced another, or the zero time.
func (g *Gate) Moved() time.Time {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.past.moved
}

// Probed records whether a server of the group has answered a probe, even with an error.
func (g *Gate) Probed(address string, answered bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	p := &g.past
	if answered && p.silent.address == address {
		p.silent = contact{}
	}
	switch {
	case address != g.primary.Address:
	case answered:
		p.answered = contact{address, time.Now()}
	case p.answered.address == address:
		p.silent = p.answered
	default:
		p.silent = contact{address, p.moved}
	}
}

// Silent reports whether a server has stopped answering probes while it was the primary, and when it last answered one.
func (g *Gate) Silent(address string) (answered time.Time, silent bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.past.silent.address != address {
		return time.Time{}, false
	}
	return g.past.silent.at, true
}

// ExpectStops names all servers of the group that have announced a clean stop.
func (g *Gate) ExpectStops(addresses []string) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.past.stopping = slices.Clone(addresses)
}

// StopExpected reports whether the latest ExpectStops has named a server.
func (g *Gate) StopExpected(address string) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	return slices.Contains(g.past.stopping, address)
}
