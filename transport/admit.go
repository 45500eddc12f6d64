package transport

import (
	"errors"
	"net"

	"github.com/zerokeeper/zero/transport/newcomers"
)

// admit registers a new connection and reports whether there was room. It may
// evict a connection that has sent no frame, so that silent clients cannot keep
// others out.
func (s *Server) admit(c *serverConn) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.draining.Load() {
		return false
	}
	source := newcomers.Source(c.RemoteAddr())
	if len(s.conns) >= s.cfg.MaxConns {
		if s.Counters.Refused.Add(1) == 1 {
			s.cfg.Logger.Warn("too many connections; closing those that have sent no frame, or otherwise new ones (logged once, counted always)", "limit", s.cfg.MaxConns)
		}
		silent, ok := s.silent.YieldTo(source, s.cfg.Patience)
		if !ok {
			return false
		}
		silent.Close() // its goroutine notices and cleans up
		delete(s.conns, silent)
	}
	s.conns[c] = struct{}{}
	s.silent.AddFrom(c, source)
	s.Counters.Open.Add(1)
	return true
}

// spoke notes that c has sent a frame that counts: in op 2 an accepted Hello, and in op 0 a permitted request.
func (s *Server) spoke(c *serverConn) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.silent.Remove(c)
}

// dismiss closes and forgets a connection whose goroutine has finished.
func (s *Server) dismiss(c *serverConn) {
	if err := c.Close(); err != nil && !errors.Is(err, net.ErrClosed) {
		s.cfg.Logger.Debug("close connection", "remote", c.RemoteAddr(), "error", err)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.silent.Remove(c)
	delete(s.conns, c)
	s.Counters.Open.Add(-1)
}
