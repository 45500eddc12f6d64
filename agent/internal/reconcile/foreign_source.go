package reconcile

import (
	"slices"
	"time"

	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/finding"
)

// removalShown is how long a removed source is reported. Nothing on the server shows that its owner has noticed.
const removalShown = time.Hour

// primarySource tells a source that somebody has set on the primary from the one that its promotion has left. A promotion drops
// both, because an applier writes in spite of the fence (R15, R26). The role lock guards it.
type primarySource struct {
	droppedIn uint64    // the commit under which the server was seen open without a source
	reported  time.Time // when the last removal began
}

// foreign reports whether zero has not set the primary's source. zero's own is a member of the group. Once the server is open,
// that source has stopped receiving. It keeps its position until it is dropped, whereas a new one has none before its start.
func (p *primarySource) foreign(grant api.Grant, s mysql.State) bool {
	r := s.Replication
	if r == nil {
		return false
	}
	outside := len(grant.Members) > 0 && !slices.ContainsFunc(grant.Members, func(d api.Datasource) bool { return d.Address == r.Source() })
	receives := r.ReceiverRuns()
	if p.droppedIn == grant.Committed {
		return outside || receives || r.SourceFile == ""
	}
	return outside || receives && s.Leads()
}

// watchSource follows each look at the server.
func (l *Loop) watchSource(grant api.Grant, s mysql.State) {
	if grant.Primary.Address == l.Database.Address() && s.Leads() && s.Replication == nil {
		l.source.droppedIn = grant.Committed
	}
	if time.Since(l.source.reported) >= removalShown {
		l.Alarms.Clear(finding.SourceRemoved)
	}
}

// reportForeignSource precedes a promotion, which removes the server's source.
func (l *Loop) reportForeignSource(grant api.Grant, s mysql.State) {
	if !l.source.foreign(grant, s) {
		return
	}
	l.source.reported = time.Now()
	l.Alarms.Raise(finding.SourceRemoved.New("somebody made it replicate from %s as %q while it was the primary: its agent removes such a source, "+
		"because read_only does not stop replicated writes, so no further rows arrive from there", s.Replication.Source(), s.Replication.SourceUser))
}
