package backup

import (
	"slices"
	"time"

	"github.com/zerokeeper/zero/agent/backup/internal/clock"
	"github.com/zerokeeper/zero/agent/mysql"
)

// look says that a GTID state held every transaction that the server had committed before a time.
type look struct {
	state string
	at    time.Time
}

// clockOf returns the Clock of a new segment whose transactions were committed by a time. A replica's commits say little
// about the primary's, and MySQL logs the time of each commit, so neither needs one.
func (l look) clockOf(s Segment, by time.Time) string {
	if s.MySQL() {
		return ""
	}
	w := clock.Window{From: s.From, To: s.To, By: by}
	if stateOf(s.Before).Covers(stateOf(l.state)) { // otherwise the segment replaces an older, damaged one
		w.After = l.at
	}
	if !w.Ahead(s.LastTime) && !w.Behind(s.FirstTime) {
		return ""
	}
	before, _ := mysql.ParseGTIDState(s.Before) // scan has read the one, and written the other
	after, _ := mysql.ParseGTIDState(s.After)
	if !slices.ContainsFunc(mysql.Errant(after, before), func(g mysql.GTID) bool { return g.Server == s.ServerID }) {
		return ""
	}
	return clock.Windows{w}.String()
}

// joinClocks returns the Clock of the segment that replaces parts.
func joinClocks(parts []Segment) string {
	var all clock.Windows
	for _, s := range parts {
		all = append(all, clock.Parse(s.Clock)...)
	}
	return all.String()
}
