package history

import (
	"errors"
	"fmt"
	"time"

	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/transport/gtid"
)

// ErrIncident means that a server changed data without logging the change.
var ErrIncident = errors.New("the binary log reports lost events")

// Incident is a change that a server failed to log.
type Incident struct {
	After          mysql.GTIDPos // nil on MySQL: see Position
	ServerID       uint32
	Time, Archived time.Time // the change lies between these times

	set gtid.Set // MySQL's After
}

// Position is After on either flavour.
func (i Incident) Position() gtid.Set { return i.set.Union(i.After.Set()) }

// Err returns an error that wraps ErrIncident.
func (i Incident) Err() error {
	return fmt.Errorf("%w after %s: restore to that GTID, or from a later full backup", ErrIncident, i.Position())
}

// Incidents returns the line's incidents at the ends of files. Copy meets the other incidents itself.
func (l Line) Incidents() (list []Incident) {
	for _, p := range l.tree.pieces {
		if p.Incident && l.Passes(p.before, p.began()) && l.continuedBy(p.ServerID, p.before) {
			earliest := p.FirstTime
			if p.wild() {
				earliest = p.floor
			}
			list = append(list, Incident{After: p.before, ServerID: p.ServerID, Time: earliest, Archived: p.Archived})
		}
	}
	return list
}

// continuedBy reports whether a server was the primary after pos. Another server's unlogged change never reached the line.
func (l Line) continuedBy(server uint32, pos mysql.GTIDPos) bool {
	for domain := range l.Tip {
		if l.has(mysql.GTID{Domain: domain, Server: server, Seq: pos[domain].Seq + 1}) {
			return true
		}
	}
	return pos.Covers(l.Tip) && (l.tree.Mark.Time.IsZero() || l.tree.Mark.ServerID == server)
}
