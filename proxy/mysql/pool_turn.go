package mysql

import (
	"time"

	"github.com/zerokeeper/zero/proxy/mysql/internal/backend"
	"github.com/zerokeeper/zero/proxy/mysql/internal/pool"
	"github.com/zerokeeper/zero/proxy/mysql/sqltext"
)

// A session keeps its connection for a grace while its client may ask for warnings or counts. Each command begins a new
// grace, so such a session must itself make way for the clients that wait.

// turn is a session's use of the grace.
type turn struct {
	reluctant bool      // its latest rest was
	answered  bool      // a statement was answered since that rest
	wanted    time.Time // since when it has kept others waiting; zero: it has not
}

func (t *turn) overdue() bool { return !t.wanted.IsZero() && time.Since(t.wanted) >= pool.Grace }

// howToRest says what the session would lose with its connection. Pings and other commands without a statement do not
// prolong a turn that is over.
func (s *session) howToRest(slot *backend.Slot) pool.Rest {
	p, left := &s.pooling, s.state.left.present
	t, answered := &p.turn, p.turn.answered
	if !p.counting && left&sqltext.LeftWarnings == 0 && (!p.careful || left&sqltext.LeftCounts == 0) {
		*t = turn{}
		return pool.Plain
	}
	t.reluctant, t.answered = true, false
	switch {
	case !slot.Wanted():
		t.wanted = time.Time{}
	case t.wanted.IsZero():
		t.wanted = time.Now()
	case t.overdue() && !answered:
		return pool.Plain
	}
	return pool.Reluctant
}

// takeTurns gives the connection to a waiting client, before a statement that shows that the grace is not needed. The
// session then joins the end of the queue. Counts and warnings outlast a SET, so that ends only a turn that is over.
func (s *session) takeTurns(x *exchange) error {
	b, info := s.backend, x.info
	needs := info.Reads&^(sqltext.LeftInsertID|sqltext.LeftReportedID) != 0 || info.Unseen != "" || info.Leaves == 0
	if needs || b == nil || b.Slot == nil || info.Class == sqltext.ClassSession && !s.pooling.turn.overdue() ||
		s.pinReason() != "" || !b.Slot.Wanted() {
		return nil
	}
	return s.giveBack()
}
