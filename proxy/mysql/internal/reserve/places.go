package reserve

import (
	"sync"
	"time"
)

// keptFor is how long after a full primary's last refusal the open sessions have to move to its successor.
const keptFor = 10 * time.Second

// Places keeps a proxy's share of a full primary through a switch. The new primary begins empty, so the clients that the old one
// has refused would otherwise take the connections of sessions that have not moved yet. The zero value is ready.
type Places struct {
	mu     sync.Mutex
	groups map[string]*share
	taken  map[uint32]*share // by session
}

// share counts the sessions of one host group.
type share struct {
	open    int
	primary string // that has refused a login
	refused time.Time
	limit   int // the sessions that it has admitted
}

// keptFrom reports whether the limit of another primary still applies on a server.
func (s *share) keptFrom(server string) bool {
	return server != s.primary && time.Since(s.refused) < keptFor
}

// shareOf needs mu.
func (p *Places) shareOf(group string) *share {
	if p.groups == nil {
		p.groups, p.taken = map[string]*share{}, map[uint32]*share{}
	}
	if p.groups[group] == nil {
		p.groups[group] = new(share)
	}
	return p.groups[group]
}

// Full notes that a group's primary has had no room for a login.
func (p *Places) Full(group, primary string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if s := p.shareOf(group); !s.keptFrom(primary) {
		s.primary, s.refused, s.limit = primary, time.Now(), s.open
	}
}

// Take reports whether a login may become a session. server has given it a connection, or is "" if there is none yet.
func (p *Places) Take(session uint32, group, server string) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	s := p.shareOf(group)
	if s.keptFrom(server) && s.open >= s.limit {
		return false
	}
	s.open++
	s.limit = max(s.limit, s.open)
	p.taken[session] = s
	return true
}

// Leave frees a session's place, if it has one.
func (p *Places) Leave(session uint32) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if s := p.taken[session]; s != nil {
		s.open--
		delete(p.taken, session)
	}
}
