package chaos

import (
	"context"
	"errors"
	"os"
	"sync"
	"time"

	"github.com/zerokeeper/zero/jepsen/fleet"
)

// restartAfter is the delay before a host restarts a dead database.
const restartAfter = 500 * time.Millisecond

// supervisor restarts a host's database with the agent's options, unless the run holds the database down.
type supervisor struct {
	run  *Run
	host *DBHost

	mu   sync.Mutex // held while the server is started or killed
	down bool
}

// watch starts the server again whenever it ended, until ctx is done.
func (s *supervisor) watch(ctx context.Context) {
	noted := 0 // pid whose end was noted
	for ctx.Err() == nil {
		pid := s.host.PID()
		status, err := s.host.Maria.Wait(ctx)
		if ctx.Err() != nil {
			return
		}
		if err == nil && pid != noted && !s.isDown() {
			s.run.Timeline.Note("%s ended: %s; its host starts it again", s.host.Name(), status)
			noted = pid
		}
		wait(ctx, restartAfter)
		if err := s.mayStart(ctx); err != nil {
			continue
		}
		if err := s.restart(ctx); err != nil && ctx.Err() == nil {
			s.run.Timeline.Note("%s: %v", s.host.Name(), err)
		}
	}
}

func (s *supervisor) isDown() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.down
}

// mayStart asks the agent whether the server may start, as `zeroagent await-start` does. RestartAtOnce skips the question, so a former
// primary keeps its unacknowledged writes.
func (s *supervisor) mayStart(ctx context.Context) error {
	if s.run.Data.plan.RestartAtOnce {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, lookTimeout)
	defer cancel()
	return s.host.Agent.Probe(ctx, "/startz")
}

// restart starts the server if it should run.
func (s *supervisor) restart(ctx context.Context) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.down || s.host.Running() {
		return nil
	}
	options, err := s.host.Agent.ServerOptions()
	if err != nil && !errors.Is(err, os.ErrNotExist) { // the agent may not have written the file yet
		return err
	}
	err = s.host.Start(ctx, options...)
	s.host.ExpectEnd() // its agent may kill it
	return err
}

// KillServer is kill -9 of the database. It stays down until Raise.
func (h *DBHost) KillServer() error {
	h.host.mu.Lock()
	defer h.host.mu.Unlock()
	h.host.down = true
	return h.Maria.Kill()
}

// StopServer shuts the database down with SIGTERM, without its service's stop hook. It stays down until Raise.
func (h *DBHost) StopServer(ctx context.Context) error {
	h.host.mu.Lock()
	defer h.host.mu.Unlock()
	h.host.down = true
	if err := h.Maria.Stop(ctx); !errors.Is(err, fleet.ErrStopTimeout) { // the fleet then kills the server, as a service does
		return err
	}
	return nil
}

// Raise resumes or restarts the host's server and agent, without waiting for readiness.
func (h *DBHost) Raise() error {
	h.host.mu.Lock()
	h.host.down = false
	h.host.mu.Unlock()
	if err := h.Resume(); err != nil && !errors.Is(err, fleet.ErrNotRunning) && h.Running() {
		return err
	}
	return up(h.Agent.Proc)
}

// up resumes or starts a process. It does not wait, because readiness may depend on other processes.
func up(p *fleet.Proc) error {
	if p.Running() {
		return p.Resume()
	}
	return p.Launch()
}
