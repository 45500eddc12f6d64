package health

import (
	"context"
	"errors"
	"syscall"
	"time"

	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/wait"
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

// Dead reports whether the server's process is known to be gone.
func (s *Server) Dead() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.dead
}

// died records the server's death and reports it to the keepers at once.
func (s *Server) died() {
	s.mu.Lock()
	s.changes++
	told, expected := s.dead, s.clone.Suspended
	s.dead, s.state.Reachable = true, false
	if !told {
		s.diedAt = time.Now()
	}
	s.mu.Unlock()
	if !told && !expected {
		s.log.Error("the database server is dead: its process is gone", "datasource", s.db.Address())
	}
	s.cfg.Heartbeats.Hurry()
	s.Recheck()
}

// CheckDead asks whether a server that does not answer is dead.
func (s *Server) CheckDead(ctx context.Context) bool {
	if s.Dead() {
		return true
	}
	if !s.db.Dead(ctx, s.DataDir()) {
		return false
	}
	s.died()
	return true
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
			s.alarms.SetWarning(topicKill, "cannot kill the server if its lease ends and it hangs: "+err.Error())
		}
		return
	}
	s.alarms.SetWarning(topicKill, "")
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

// deathNotice is how long a process's exit may lag behind the closing of its connections.
const deathNotice = 300 * time.Millisecond

var errDied = errors.New("the server's process has ended")

// WhileAlive returns a context that also ends with the server's process, if that process can be found. A wait for a
// lease would otherwise miss the death.
func (s *Server) WhileAlive(ctx context.Context) (context.Context, func()) {
	alive, cancel := context.WithCancelCause(ctx)
	p, err := s.db.Attach(ctx, s.DataDir())
	if err != nil {
		return alive, func() { cancel(nil) }
	}
	watched := make(chan struct{})
	go func() {
		defer close(watched)
		select {
		case <-p.Gone:
			cancel(errDied)
		case <-alive.Done():
		}
	}()
	return alive, func() { cancel(nil); <-watched }
}

// UnlessDead turns an order's error into ServerDead if the server is dead, so that keepers stop retrying.
func (s *Server) UnlessDead(ctx context.Context, err error) error {
	if err == nil {
		return nil
	}
	notice := time.Duration(0)
	switch code, _ := api.CodeOf(err); code {
	case api.MySQLUnreachable, api.OutcomeUnknown:
		notice = deathNotice
	}
	for until := time.Now().Add(notice); !s.CheckDead(ctx); {
		if ctx.Err() != nil || !time.Now().Before(until) {
			return err
		}
		wait.Sleep(ctx, deadLook)
	}
	return api.Errorf(api.ServerDead, "%s is dead: %v", s.db.Address(), err)
}
