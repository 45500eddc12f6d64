package health

import (
	"context"
	"time"
)

const (
	// deadLook is the pause between checks for a dead server's return.
	deadLook = 50 * time.Millisecond
	// startLook is the pause between checks of a server in the first second of its process.
	startLook = 100 * time.Millisecond
	// ackLook is the pause between checks of a server whose commits wait for an acknowledgement, and of a replica that they may wait for.
	ackLook = 100 * time.Millisecond
	// reconnectUrgent is how long a replica without its source is checked that often.
	reconnectUrgent = time.Minute
)

// reconnects reports whether a replica has lately lost its source, and tries to connect again.
func (s Status) reconnects() bool {
	r := s.State.Replication
	lately := s.SourceHeardMS >= 0 && s.SourceHeardMS < reconnectUrgent.Milliseconds()
	return lately && r != nil && !r.Receiving() && r.ReceiverRuns()
}

// Watch checks the server after each Recheck, and periodically without one, until ctx ends.
func (s *Server) Watch(ctx context.Context) {
	for ctx.Err() == nil {
		s.Check(ctx)
		pause := 2 * s.cfg.Heartbeats.Interval()
		switch now := s.Status(); {
		case now.Dead:
			pause = deadLook // R21: a returning server must be made read-only at once
		case now.State.Started != 0 && now.State.Uptime == 0:
			pause = startLook // R29: a restarted primary is compared once its first second is over
		case now.Unacknowledged > 0, now.reconnects():
			pause = ackLook
		}
		select {
		case <-ctx.Done():
		case <-s.recheck:
		case <-time.After(pause):
		}
	}
}

// Recheck makes Watch check the server at once.
func (s *Server) Recheck() {
	select {
	case s.recheck <- struct{}{}:
	default:
	}
}

// FirstCheck is closed when the server has been checked once.
func (s *Server) FirstCheck() <-chan struct{} { return s.checked }

// Check is one round of Watch. It probes the server, finds its process, and updates the alarms. Rounds must not overlap.
func (s *Server) Check(ctx context.Context) {
	first := true
	select {
	case <-s.checked:
		first = false
	default:
	}
	asked := s.cfg.Now()
	state, err := s.Probe(ctx)
	if first && err == nil && !s.State().Reachable { // the start's fence overtook the probe, so nothing was cached
		state, err = s.Probe(ctx)
	}
	if err != nil && ctx.Err() == nil {
		s.CheckDead(ctx)
	}
	s.checkHung(ctx, asked, err)
	unsupported := s.checkSupport(ctx)
	s.checkStandstill()
	if err == nil {
		s.cfg.Answered(ctx, state)
		s.checkBypass(ctx)
	}
	if ctx.Err() == nil && !s.Dead() {
		s.attach(ctx, state, err == nil)
	}
	if first {
		close(s.checked)
	}
	if ctx.Err() != nil {
		return
	}
	switch {
	case err != nil && !s.silent && !unsupported:
		s.log.Warn("the database server does not answer", "datasource", s.db.Address(), "error", err)
	case err == nil && s.silent:
		s.log.Info("the database server answers again", "datasource", s.db.Address())
	}
	s.silent = err != nil
	s.cfg.Checked()
}
