package health

import (
	"time"

	"github.com/zerokeeper/zero/agent/mysql"
)

// unacked tracks commits that wait for an acknowledgement. Under load some always wait, so only time without any
// acknowledgement counts.
type unacked struct {
	since        time.Time // zero: no commit waits
	acknowledged uint64
}

func (u *unacked) look(s mysql.SemiSync, now time.Time) {
	switch {
	case s.WaitSessions == 0 || !s.SourceActive:
		u.since = time.Time{}
	case u.since.IsZero() || s.Acknowledged != u.acknowledged:
		u.since = now
	}
	u.acknowledged = s.Acknowledged
}

// waited returns how long commits have waited without progress, or 0.
func (u *unacked) waited() time.Duration {
	if u.since.IsZero() {
		return 0
	}
	return max(time.Since(u.since), 1)
}
