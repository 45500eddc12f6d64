package core

import (
	"context"
	"sync"

	"github.com/hashicorp/go-hclog"

	"github.com/zerokeeper/zero/agent/internal/statefile"
)

// Lifted holds an operator's settings that zero has changed to apply a relay log, and has yet to restore.
type Lifted struct {
	DelayS       int64  `json:"delayS,omitempty"`       // MASTER_DELAY
	ParallelMode string `json:"parallelMode,omitempty"` // MariaDB's slave_parallel_mode
}

// Lifts keeps Lifted for the next agent process. A failover must not depend on the disk, so a failed write is repeated later.
type Lifts struct {
	path string // empty: the memory ends with the process
	log  hclog.Logger

	mu     sync.Mutex
	loaded bool
	now    Lifted
}

// Lifted returns the settings to restore.
func (m *Lifts) Lifted() (l Lifted) {
	m.NoteLifted(func(now *Lifted) { l = *now })
	return l
}

// NoteLifted changes the settings to restore. Note a setting before lifting it, and clear it after restoring it.
func (m *Lifts) NoteLifted(change func(*Lifted)) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if !m.loaded && m.path != "" {
		if _, err := statefile.Lifted.At(m.path).Read(&m.now); err != nil {
			m.log.Warn("a lifted MASTER_DELAY or slave_parallel_mode may not be restored", "error", err)
		}
	}
	was := m.now
	m.loaded = true
	change(&m.now)
	if m.now == was || m.path == "" {
		return
	}
	if err := statefile.Lifted.At(m.path).Write(m.now); err != nil {
		m.log.Warn("the next agent process may not know which settings to restore", "delay", m.now.DelayS, "slave_parallel_mode", m.now.ParallelMode, "error", err)
	}
}

// LiftingDelay notes the replica's delay, if it has one.
func (m *Lifts) LiftingDelay(r *Replication) {
	if r.SQLDelay > 0 {
		m.log.Warn("lifting the replica's delay until it follows a primary again", "seconds", r.SQLDelay)
		m.NoteLifted(func(l *Lifted) { l.DelayS = r.SQLDelay })
	}
}

// ForgetDelay notes that the delay is back, or that an operator or a promotion has replaced it.
func (m *Lifts) ForgetDelay() { m.NoteLifted(func(l *Lifted) { l.DelayS = 0 }) }

// OwedDelay returns the lifted delay in seconds, or 0 if the replica needs none restored.
func (m *Lifts) OwedDelay(ctx context.Context, c *Session) (int64, error) {
	delay := m.Lifted().DelayS
	if delay == 0 {
		return 0, nil
	}
	r, err := c.SingleSource(ctx)
	if err != nil || r != nil && r.SQLDelay > 0 {
		return 0, err
	}
	return delay, nil
}
