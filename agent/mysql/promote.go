package mysql

import (
	"context"
	"fmt"
	"time"
)

// Promoted is the result of Promote.
type Promoted struct {
	Already bool `json:"already"` // the server was already the primary
	// GTIDBinlogPos is the position at which the server became writable. A repeated promotion returns the current
	// position.
	GTIDBinlogPos string  `json:"gtidBinlogPos"`
	TotalMS       float64 `json:"totalMs"`
}

// Promote makes the server the primary, if may permits (R14). It ends replication, turns the semi-sync source on, sets
// read_only=0 and starts the scheduler. Promote also undoes a Fence.
//
// An unapplied relay log causes a *RelayNotDrainedError and leaves the IO thread stopped. A concurrent SetReadOnly
// causes ErrFencedMeanwhile.
//
// Promote returns once the server is writable. The old source is dropped in the background, before any other change or
// Close.
func (s *Server) Promote(ctx context.Context, may Permit) (Promoted, error) {
	p, replicated, err := s.promote(ctx, may)
	if err != nil {
		s.log.Warn("promotion failed", "error", err)
		return p, err
	}
	if !p.Already {
		s.log.Info("promoted", "gtid", p.GTIDBinlogPos, "ms", p.TotalMS, "replicated", replicated)
	}
	return p, nil
}

// promote also reports whether the server had a source, which forget then drops.
func (s *Server) promote(ctx context.Context, may Permit) (p Promoted, replicated bool, err error) {
	start := time.Now()
	fences := s.fences.Load()
	end, err := s.begin(ctx, "promotion")
	if err != nil {
		return p, false, err
	}
	defer func() {
		if !replicated || err != nil {
			end()
			return
		}
		s.behind.Go(func() {
			defer end()
			s.forget(context.WithoutCancel(ctx))
		})
	}()
	c, err := s.workSession(ctx)
	if err == nil {
		replicated, err = s.open(ctx, c, may, fences, &p)
		c.close()
	}
	if err != nil {
		err = fmt.Errorf("promotion of %s: %w", s.cfg.Address, err)
	}
	p.TotalMS = milliseconds(time.Since(start))
	return p, replicated, err
}

// open is Promote up to the moment at which the server is writable.
func (s *Server) open(ctx context.Context, c *session, may Permit, fences uint64, p *Promoted) (replicated bool, err error) {
	was, err := c.readOnly(ctx)
	if err != nil {
		return false, err
	}
	r, err := c.singleSource(ctx)
	if err != nil {
		return false, err
	}
	replicated = r != nil
	if replicated {
		if err := c.endReplication(ctx); err != nil {
			return replicated, err
		}
	} else if was {
		if err := s.logApplied(ctx, c); err != nil {
			return replicated, err
		}
	}
	if s.cfg.SemiSync {
		if err := c.exec(ctx, "turn semi-sync source on", semiSyncSourceOn); err != nil {
			return replicated, err
		}
	}
	if p.GTIDBinlogPos, err = c.value(ctx, "read position", "SELECT @@global.gtid_binlog_pos"); err != nil {
		return replicated, err
	}
	if err := c.rotate(ctx, rotateNow); err != nil {
		s.log.Warn("no new binary log file was begun: replicas may take long to connect", "error", err)
	}
	if err := s.makeWritable(ctx, c, may, fences); err != nil {
		return replicated, err
	}
	p.Already = !replicated && !was
	return replicated, s.startScheduler(ctx, c)
}

// StandBy runs Promote's first step early: it ends replication. With an unapplied relay log it stops only the IO thread
// and returns a *RelayNotDrainedError. Resume and Follow undo StandBy.
func (s *Server) StandBy(ctx context.Context) error {
	return s.change(ctx, "stand-by", func(c *session) error { return c.endReplication(ctx) })
}

// endReplication stops both threads if the relay log is applied. Only the agent starts replication (skip_slave_start),
// and never on a primary.
func (c *session) endReplication(ctx context.Context) error {
	if err := c.stopReceiving(ctx); err != nil {
		return err
	}
	scan, err := c.received(ctx)
	if err != nil {
		return err
	}
	drained, err := scan.Drained()
	if err != nil {
		return err
	}
	if !drained {
		return &RelayNotDrainedError{Received: scan.GTID, Applied: scan.Applied}
	}
	return c.exec(ctx, "stop slave", "STOP SLAVE")
}

// forget drops a new primary's source, which syncs several files, and kills stale dump threads. A source left by a
// failure or an agent crash is harmless: replication is stopped, and the next Promote drops the source.
func (s *Server) forget(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, s.cfg.StatementTimeout)
	defer cancel()
	c, err := s.session(ctx, s.work)
	if err != nil {
		s.log.Warn("the former source is not forgotten yet", "error", err)
		return
	}
	defer c.close()
	if err := c.resetSource(ctx); err != nil {
		s.log.Warn("the former source is not forgotten yet", "error", err)
	}
	s.endDumps(ctx, c, zombieSeconds)
}

func (c *session) resetSource(ctx context.Context) error {
	if err := c.exec(ctx, "reset slave", "RESET SLAVE ALL"); err != nil {
		return err
	}
	r, err := c.singleSource(ctx)
	if err == nil && r != nil {
		err = fmt.Errorf("the server still has source %s", r.Source())
	}
	return err
}
