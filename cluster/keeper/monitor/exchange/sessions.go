package exchange

import (
	"cmp"
	"fmt"
	"net/netip"
	"sync"

	"github.com/zerokeeper/zero/transport/zabbix"
)

const (
	tokenLength = 32
	maxSessions = 16384
)

// session is one run of a proxy or an agent. The ids of its values rise.
type session struct {
	proxy string
	agent netip.Addr
	host  string // of an agent, which counts for each of its hosts and may give them all the same token
	token string // empty: the ids mean nothing
}

// of returns the session that numbered v. A proxy counts once for all its hosts.
func (s session) of(v *zabbix.Value) session {
	if s.proxy == "" {
		s.host = cmp.Or(v.Host, s.host)
	}
	return s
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
	if _, known := s.marks[of]; s.marks == nil || !known && len(s.marks) >= maxSessions {
		s.marks = make(map[session]uint64)
	}
	s.marks[of] = max(s.marks[of], id)
}
