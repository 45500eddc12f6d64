package history

import (
	"time"

	"github.com/zerokeeper/zero/agent/mysql"
)

// doubtful returns the files that may use the line's GTIDs for other transactions. A crashed primary truncates
// transactions that its successor has, and a write by root then gets one of their GTIDs again.
func (l Line) doubtful() map[string]bool {
	logs := map[string]bool{}
	for _, r := range l.reigns {
		l.tree.findLate(r.since, r.last.Server, logs)
	}
	for _, g := range l.tree.Mark.Position() { // the successor may not have written yet
		if l.has(g) {
			l.tree.findLate(g, l.tree.Mark.ServerID, logs)
		}
	}
	return logs
}

// findLate adds the writer's files that begin at or before its last GTID, but later than the successor's copy of that
// transaction. Both times are by the writer's clock.
func (t *Tree) findLate(last mysql.GTID, successor uint32, logs map[string]bool) {
	var written time.Time
	for _, p := range t.pieces {
		for _, r := range p.runs {
			if p.ServerID == successor && r.holds(last) && r.written.After(written) {
				written = r.written
			}
		}
	}
	if written.IsZero() || successor == last.Server {
		return
	}
	for _, p := range t.pieces {
		for _, r := range p.runs {
			if p.ServerID == last.Server && p.From == 0 && origin(r.last) == origin(last) && r.first <= last.Seq && r.began.After(written) {
				logs[p.Log] = true
			}
		}
	}
}
