package replication

import (
	"sync"

	"github.com/zerokeeper/zero/agent/mysql"
)

// Released notices commits that a KILL released from their wait for a replica (R28). MariaDB confirms such a commit to its
// client. A server that counts it as acknowledged is judged by its KILLs. The zero value is ready.
type Released struct {
	mu     sync.Mutex
	last   mysql.State
	stuck  bool   // commits waited at the last two looks, and none ended in between
	untold string // a position that covers the released commits
}

// Look takes the server's next state, and reports whether a KILL may have released a commit.
func (r *Released) Look(s mysql.State) (released bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	was, now := r.last.SemiSync, s.SemiSync
	ended, same := now.Acknowledged != was.Acknowledged, s.Started == r.last.Started && now.SourceActive
	counted := was.SourceActive && now.Unacknowledged > was.Unacknowledged
	killed := s.Kills != r.last.Kills && s.Flavor != mysql.MySQL // there a killed commit goes on waiting
	if released = same && (counted || r.stuck && ended && killed); released {
		r.untold = s.GTIDBinlogPos
	}
	// Commits that still wait after a release count as stuck, because the next KILL may follow at once.
	r.stuck, r.last = same && now.WaitSessions > 0 && (released || was.WaitSessions > 0 && !ended), s
	return released
}

// Report returns the position for the next heartbeat, or "".
func (r *Released) Report() string {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.untold
}

// Told notes that a keeper has answered the heartbeat with that position.
func (r *Released) Told(position string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.untold == position {
		r.untold = ""
	}
}
