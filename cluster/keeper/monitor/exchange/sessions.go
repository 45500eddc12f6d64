package exchange

import (
	"fmt"
	"net/netip"
	"sync"
)

const (
	tokenLength = 32
	maxSessions = 16384
)

// session is one run of a proxy or an agent. The ids of its values rise.
type session struct {
	proxy string
	agent netip.Addr
	token string // empty: the ids mean nothing
}

func checkSession(token string) error {
	if token != "" && len(token) != tokenLength {
		return &refusal{info: fmt.Sprintf("invalid session token length %d", len(token))}
	}
	return nil
}

// sessions holds the highest durable id of each session.
// A forgotten mark costs only a write, because the history merges values with the same key.
type sessions struct {
	mu    sync.Mutex
	marks map[session]uint64
}

func (s *sessions) mark(of session) uint64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.marks[of]
}

func (s *sessions) advance(of session, id uint64) {
	if of.token == "" {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.marks == nil || len(s.marks) >= maxSessions {
		s.marks = make(map[session]uint64)
	}
	s.marks[of] = max(s.marks[of], id)
}
