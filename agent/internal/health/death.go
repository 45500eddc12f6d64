package health

import (
	"context"
	"errors"
	"time"

	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/wait"
)

// Dead reports whether the server's process is known to be gone, or was fenced in its shutdown.
func (s *Server) Dead() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.dead
}

// died records the server's death and reports it to the keepers at once.
func (s *Server) died() {
	s.mu.Lock()
	news := s.markDead()
	s.mu.Unlock()
	s.reportDeath(news, "the database server is dead: its process is gone")
}

// ShutDown records that the process pid was fenced in its shutdown. It writes nothing more, so it counts as dead.
func (s *Server) ShutDown(pid int) {
	s.mu.Lock()
	if s.pid != pid || s.dead {
		s.mu.Unlock()
		return
	}
	s.shutDown = true
	news := s.markDead()
	s.mu.Unlock()
	s.reportDeath(news, "the database server is dead: it is shutting down, and read-only")
}

// markDead reports whether the death is new and unexpected. The caller holds mu.
func (s *Server) markDead() (news bool) {
	s.changes++
	told := s.dead
	s.dead, s.state.Reachable = true, false
	if !told {
		s.diedAt = time.Now()
	}
	return !told && !s.clone.Suspended
}

func (s *Server) reportDeath(news bool, text string) {
	if news {
		s.log.Error(text, "datasource", s.db.Address())
	}
	s.cfg.Heartbeats.Hurry()
	s.Recheck()
}

// Ending reports whether a server's shutdown or this server's death explains an operation's error. Such an error deserves
// no alarm of its own.
func (s *Server) Ending(ctx context.Context, err error) bool {
	if err == nil || mysql.Answered(err) || mysql.ShuttingDown(err) {
		return mysql.ShuttingDown(err)
	}
	if _, err := s.Probe(ctx); err == nil || ctx.Err() != nil {
		return false
	}
	return mysql.ShuttingDown(s.Status().Trouble) || s.diesWithin(ctx, deathNotice)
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

// deathNotice is how long a process's exit may lag behind the closing of its connections.
const deathNotice = 300 * time.Millisecond

// diesWithin reports whether the server is dead now, or before limit is over.
func (s *Server) diesWithin(ctx context.Context, limit time.Duration) bool {
	for until := time.Now().Add(limit); !s.CheckDead(ctx); wait.Sleep(ctx, deadLook) {
		if ctx.Err() != nil || !time.Now().Before(until) {
			return false
		}
	}
	return true
}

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
	if !s.diesWithin(ctx, notice) {
		return err
	}
	return api.Errorf(api.ServerDead, "%s is dead: %v", s.db.Address(), err)
}
