package health

import (
	"context"
	"errors"
	"time"

	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/wait"
)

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
