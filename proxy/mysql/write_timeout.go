package mysql

import (
	"strconv"
	"strings"
	"time"
)

// followWriteTimeout waits for a slow client as long as the session's net_write_timeout, and at least Config.WriteTimeout.
func (s *session) followWriteTimeout() {
	timeout := s.srv.cfg.WriteTimeout
	if r, set := s.state.records["net_write_timeout"]; set {
		_, value, _ := strings.Cut(r.text, "=")
		if seconds, err := strconv.ParseUint(value, 10, 64); err == nil {
			const year = 365 * 24 * 3600 // the servers' own limit
			timeout = max(timeout, time.Duration(min(seconds, year))*time.Second)
		}
	}
	s.client.WriteTimeout = timeout
}
