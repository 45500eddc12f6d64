package mysql

import (
	"time"

	"github.com/zerokeeper/zero/proxy/mysql/sqltext"
)

// This file decides when a session that has run a routine is examined outside a switch. An examination costs the server far
// more than a query, so it never directly follows the routine. It runs:
//
//   - when the pool recalls the connection (giveBack);
//   - for a user with ReadSplit or Replay, before a statement that comes a while after the latest routine;
//   - for a user with Replay, when the session is idle, so that it survives a failover.

// These count in Config.SweepInterval.
const (
	sweepsAfterRoutine = 2
	sweepsOfGrace      = 10 // in which a client may still ask for warnings, as in a pool
)

// unpin examines the session, unless too many others keep it waiting. It returns an error only if the session is over.
func (s *session) unpin() error {
	select {
	case s.srv.examining <- struct{}{}:
		defer func() { <-s.srv.examining }()
	case <-time.After(s.srv.cfg.Dialer.Timeout):
		return nil
	}
	return s.afterInspection(s.inspector().Unpin(s.srv.groupAccount(&s.group)))
}

// unpinBefore runs ahead of each command of a session that has run hidden code.
func (s *session) unpinBefore(info *sqltext.Analysis) error {
	in := s.inspector()
	gains := s.user.Replay || s.splitting.user.ReadSplit && (info.Class == sqltext.ClassRead || info.Class == sqltext.ClassBegin)
	if !gains || !in.MayUnpin() || !in.Overwrites(info) || len(s.srv.examining) == maxExamining {
		return nil
	}
	if routine, _ := in.Activity(); time.Since(routine) < sweepsAfterRoutine*s.srv.cfg.SweepInterval {
		return nil
	}
	return s.unpin()
}

// unpinDeadline returns when the session is examined if its client stays silent, or zero.
func (s *session) unpinDeadline() time.Time {
	if !s.user.Replay || !s.inspector().MayUnpin() {
		return time.Time{}
	}
	_, command := s.inspector().Activity()
	if s.borrower.needsGrace() {
		return command.Add(sweepsOfGrace * s.srv.cfg.SweepInterval)
	}
	return command.Add(s.srv.cfg.SweepInterval)
}

// unpinWhenWoken examines an idle session whose deadline has passed.
func (s *session) unpinWhenWoken() error {
	if at := s.unpinDeadline(); at.IsZero() || time.Now().Before(at) || isHeld(s.group.Gate) {
		return nil
	}
	return s.unpin()
}
