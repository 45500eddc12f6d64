package health

import (
	"context"
	"errors"

	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/transport/finding"
)

// checkSupport judges the last probe, and reports whether the server is unsupported. Such a server gets no role and no
// lease. It never counts as hung, because nothing would fence it for a failover.
func (s *Server) checkSupport(ctx context.Context) bool {
	trouble := s.Status().Trouble
	answers := errors.Is(trouble, mysql.ErrUnsupported)
	switch {
	case answers:
		s.alarms.SetWarning(finding.ServerUnsupported, "its agent leaves it alone, and it takes no part in switches or failovers: "+trouble.Error())
		s.disown(ctx)
	case trouble == nil || mysql.Answered(trouble):
		s.alarms.SetWarning(finding.ServerUnsupported, "")
	}
	unsupported := s.alarms.warning(finding.ServerUnsupported) != ""
	s.mu.Lock()
	defer s.mu.Unlock()
	if answers {
		s.dead, s.identity = false, ""
	}
	if unsupported {
		s.mute = hangTimer{}
	}
	return unsupported
}

// disown forgets the identity of a supported server that ran here before. The next agent process then kills nothing, even
// if the server hangs and cannot say what it is.
func (s *Server) disown(ctx context.Context) {
	if s.cfg.Memory.Get().ServerID == "" {
		return
	}
	_, release, free := s.cfg.RoleLock.Try(ctx)
	if !free {
		return // the next check tries again
	}
	defer release()
	m := s.cfg.Memory.Get()
	m.ServerID = ""
	if err := s.cfg.Memory.Write(m); err != nil {
		s.log.Warn("cannot store that the server is unsupported", "datasource", s.db.Address(), "error", err)
	}
}
