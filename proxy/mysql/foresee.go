package mysql

import (
	"context"
	"slices"
	"time"

	"github.com/zerokeeper/zero/proxy/mysql/internal/route"
	"github.com/zerokeeper/zero/transport/wait"
)

const (
	// A session's state can be read only between two commands, so Unmovable looks at busy sessions again.
	foreseeLooks = 20
	foreseePause = 5 * time.Millisecond
	maxReasons   = 16
)

// Unmovable counts the sessions of a host group that a planned switch would close, by the reason, and those for which only
// the server could tell. It leaves out a session that is never idle meanwhile.
func (srv *Server) Unmovable(ctx context.Context, hostGroup string) (reasons map[string]int, unexamined int) {
	reasons = map[string]int{}
	count := func(s *session) (done bool) {
		s.ctl.mu.Lock()
		defer s.ctl.mu.Unlock()
		if other := s.user.HostGroup != hostGroup; other || !s.ctl.idle.waiting() {
			return other
		}
		reason, open := s.state.Foresee()
		switch reason = shownName(reason); {
		case open:
			unexamined++
		case reason == "":
		case reasons[reason] == 0 && len(reasons) >= maxReasons:
			reasons["it has other state that cannot move"]++
		default:
			reasons[reason]++
		}
		return true
	}
	busy := srv.all()
	for range foreseeLooks {
		if busy = slices.DeleteFunc(busy, count); len(busy) == 0 || !wait.Sleep(ctx, foreseePause) {
			break
		}
	}
	return reasons, unexamined
}

// UnreadFilters lists the MySQL replicas that serve a host group's reads although its account may not read their filters.
func (srv *Server) UnreadFilters(hostGroup string) []string {
	group, _ := srv.cfg.Directory.LookupGroup(hostGroup)
	if group.Reads == nil {
		return nil
	}
	return srv.routerOf(group).UnreadFilters((*route.List)(group.Reads))
}
