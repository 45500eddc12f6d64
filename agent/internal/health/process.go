package health

import (
	"context"
	"errors"
	"syscall"

	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/transport/finding"
)

// DataDir is the server's data directory, empty if it was never seen.
func (s *Server) DataDir() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.state.DataDir != "" {
		return s.state.DataDir
	}
	return s.cfg.Memory.Get().DataDir
}

// WatchProcess notices the end of the server's process at once, independent of any connection.
func (s *Server) WatchProcess(ctx context.Context) {
	var gone <-chan struct{}
	for {
		select {
		case <-ctx.Done():
			return
		case p := <-s.attached:
			gone = p.Gone
		case <-gone:
			gone = nil
			s.died()
		}
	}
}

// attach tracks the server's process and detects a restart.
func (s *Server) attach(ctx context.Context, seen mysql.State, answers bool) {
	p, err := s.db.Attach(ctx, s.DataDir())
	// A server can die between its answer and the search for its process. Only a repetition deserves an alarm.
	// A killed server leaves its socket behind, which refuses connections.
	vanished := answers && (errors.Is(err, syscall.ENOENT) || errors.Is(err, syscall.ESRCH) || errors.Is(err, syscall.ECONNREFUSED))
	excused := vanished && !s.vanished
	s.vanished = vanished
	if err != nil {
		if answers && !excused || errors.Is(err, mysql.ErrCannotKill) {
			s.alarms.SetWarning(finding.ServerUnkillable, "cannot kill the server if its lease ends and it hangs: "+err.Error())
		}
		return
	}
	s.alarms.SetWarning(finding.ServerUnkillable, "")
	s.mu.Lock()
	before, dead, rejoined := s.pid, s.wasDead, s.rejoined
	s.pid = p.PID
	if answers {
		s.wasDead, s.rejoined = false, false
	}
	s.mu.Unlock()
	if before != p.PID {
		select {
		case <-s.attached: // drop the previous process
		default:
		}
		s.attached <- p // never blocks: one slot, one sender
	}
	if answers && !rejoined && (dead || before != 0 && before != p.PID) {
		s.checkStart(ctx, seen)
	}
}
