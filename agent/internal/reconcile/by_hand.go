package reconcile

import (
	"cmp"
	"strings"

	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/finding"
	"github.com/zerokeeper/zero/transport/site"
)

// byHand is what the loop remembers to recognise a person's changes. The role lock guards it.
type byHand struct {
	handsOff bool    // the last grant had the server in maintenance mode
	open     opening // the last look at an open primary; zero after any other look
}

// opening changes whenever zero or a restart may have made a primary read-only.
type opening struct {
	stamp   api.Stamp
	started int64
	fences  uint64
}

// watchApplier reports an applier that a person has stopped. The end of maintenance mode gives the applier back to zero.
func (l *Loop) watchApplier(grant api.Grant, s mysql.State) {
	r, handsOff := cmp.Or(s.Replication, s.Channel), grant.Apart == api.ApartHandsOff
	stopped := r != nil && r.StoppedByHand
	released := handsOff && stopped || l.byHand.handsOff && !handsOff
	if released && l.ReleaseApplier != nil {
		l.ReleaseApplier()
		l.Server.Recheck()
	}
	l.byHand.handsOff = handsOff
	if !stopped || released {
		l.Alarms.Clear(finding.ApplierStopped)
		return
	}
	start := "START REPLICA SQL_THREAD"
	switch {
	case s.Replication != nil:
	case s.Flavor == mysql.MySQL:
		start += " FOR CHANNEL '" + site.Channel + "'"
	default:
		start = strings.Replace(start, "SQL_THREAD", "'"+site.Channel+"' SQL_THREAD", 1)
	}
	l.Alarms.Raise(finding.ApplierStopped.New("somebody has stopped its SQL thread, so it applies nothing from %s until a person, "+
		"a switch or a restart of the server starts that thread", r.Source()).Advise("When it may go on, run %s there. To keep it stopped through switches, put the server in maintenance mode.", start))
}

// closedByHand follows each look at the server, and reports whether a person has made the open primary read-only.
func (l *Loop) closedByHand(p plan, grant api.Grant, s mysql.State) bool {
	if l.Fences == nil {
		return false
	}
	now := opening{grant.Stamp, s.Started, l.Fences()}
	if p.do == promote {
		return !s.Open() && l.byHand.open == now
	}
	l.byHand.open = opening{}
	if grant.Primary.Address == l.Database.Address() && s.Open() && p == (plan{}) && l.Permit.Holds() == nil {
		l.byHand.open = now
	}
	return false
}

// reportReopening follows the promotion that has undone a person's read_only. A stray tool would otherwise cause an outage.
func (l *Loop) reportReopening() {
	const detail = "somebody set read_only on the primary, and its agent has made it writable again"
	l.byHand.open = opening{}
	l.Log.Warn(detail, "datasource", l.Database.Address())
	if l.Record != nil {
		l.Record(api.Event{Kind: api.EventRoutine, Role: api.RoleAgent, Proved: true, Request: "ReadOnlyUndone", Outcome: "ok", Detail: detail, Count: 1})
	}
}
