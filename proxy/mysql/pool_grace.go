package mysql

import (
	"time"

	"github.com/zerokeeper/zero/proxy/mysql/internal/backend"
	"github.com/zerokeeper/zero/proxy/mysql/internal/pool"
	"github.com/zerokeeper/zero/proxy/mysql/sqltext"
)

// Warnings and counts stay on their connection. While a client may ask for them, the pool waits for pool.Grace before it
// recalls that connection. Each command begins a new grace, so a client whose every statement has a warning would never
// be recalled. Such a session must itself make way for the clients that wait.

// grace is a session's use of pool.Grace.
type grace struct {
	claimed  bool      // the latest offer has asked for the grace
	answered bool      // a statement was answered since that offer
	wanted   time.Time // since when other clients have been waiting; zero if none has
}

// overdue reports whether the session has kept others waiting for a whole grace.
func (g *grace) overdue() bool { return !g.wanted.IsZero() && time.Since(g.wanted) >= pool.Grace }

// needsGrace reports whether the client's next statement may read a value that would be lost with the connection.
func (br *borrower) needsGrace() bool {
	return br.counting || br.state.Has(sqltext.LeftWarnings) || br.readsCounts && br.state.Has(sqltext.LeftCounts)
}

// claimGrace says whether the pool should wait before it recalls the connection. Pings and other commands without a
// statement do not prolong a grace that is overdue.
func (br *borrower) claimGrace(slot *backend.Slot) pool.Rest {
	g, answered := &br.grace, br.grace.answered
	if !br.needsGrace() {
		*g = grace{}
		return pool.Plain
	}
	g.claimed, g.answered = true, false
	switch {
	case !slot.Wanted():
		g.wanted = time.Time{}
	case g.wanted.IsZero():
		g.wanted = time.Now()
	case g.overdue() && !answered:
		return pool.Plain
	}
	return pool.WithGrace
}

// yieldsBefore reports whether the session gives its connection to a waiting client before a statement, and joins the end of
// the queue. It does so if the statement overwrites the values for which the grace was claimed, without reading them.
// Counts and warnings outlast a SET, so a SET ends only a grace that is overdue.
func (br *borrower) yieldsBefore(info *sqltext.Analysis) bool {
	b := br.ctl.backend
	if !br.grace.claimed || b == nil || b.Slot == nil {
		return false
	}
	mayRead := info.Reads&^(sqltext.LeftInsertID|sqltext.LeftReportedID) != 0 || info.Unseen != ""
	keeps := info.Leaves == 0 || info.Class == sqltext.ClassSession && !br.grace.overdue()
	return !mayRead && !keeps && br.whyKeepConnection().Text == "" && b.Slot.Wanted()
}
