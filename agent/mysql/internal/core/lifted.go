package core

import (
	"context"
	"sync"

	"github.com/zerokeeper/zero/transport/durable"
)

// Lifted holds an operator's settings that zero has changed to apply a relay log, and has yet to restore.
type Lifted struct {
	DelayS       int64  `json:"delayS,omitempty"`       // MASTER_DELAY
	ParallelMode string `json:"parallelMode,omitempty"` // MariaDB's slave_parallel_mode
}

// liftedMemory keeps Lifted for the next agent process. A failover must not depend on the disk, so errors are only logged.
type liftedMemory struct {
	mu     sync.Mutex
	loaded bool
	now    Lifted
}

// Lifted returns the settings to restore.
func (s *Server) Lifted() (l Lifted) {
	s.NoteLifted(func(now *Lifted) { l = *now })
	return l
}

// NoteLifted changes the settings to restore. Note a setting before lifting it, and clear it after restoring it.
func (s *Server) NoteLifted(change func(*Lifted)) {
	m, path := &s.lifted, s.Cfg.LiftedSettings
	m.mu.Lock()
	defer m.mu.Unlock()
	if !m.loaded && path != "" {
		if _, err := durable.ReadJSON(path, &m.now); err != nil {
			s.Log.Warn("a lifted MASTER_DELAY or slave_parallel_mode may not be restored", "error", err)
		}
	}
	was := m.now
	m.loaded = true
	if change(&m.now); m.now == was || path == "" {
		return
	}
	if err := durable.WriteJSON(path, m.now); err != nil {
		s.Log.Warn("the next agent process will not know which settings to restore", "delay", m.now.DelayS, "slave_parallel_mode", m.now.ParallelMode, "error", err)
	}
}

// LiftingDelay notes the replica's delay, if it has one.
func (s *Server) LiftingDelay(r *Replication) {
	if r.SQLDelay > 0 {
		s.Log.Warn("lifting the replica's delay until it follows a primary again", "seconds", r.SQLDelay)
		s.NoteLifted(func(l *Lifted) { l.DelayS = r.SQLDelay })
	}
}

// ForgetDelay notes that the delay is back, or that an operator or a promotion has replaced it.
func (s *Server) ForgetDelay() { s.NoteLifted(func(l *Lifted) { l.DelayS = 0 }) }

// OwedDelay returns the lifted delay in seconds, or 0 if the replica needs none restored.
func (s *Server) OwedDelay(ctx context.Context, c *Session) (int64, error) {
	delay := s.Lifted().DelayS
	if delay == 0 {
		return 0, nil
	}
	r, err := c.SingleSource(ctx)
	if err != nil || r != nil && r.SQLDelay > 0 {
		return 0, err
	}
	return delay, nil
}
