package notify

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/zerokeeper/zero/cluster/keeper/internal/display"
	"github.com/zerokeeper/zero/cluster/keeper/internal/incident"
	"github.com/zerokeeper/zero/cluster/keeper/internal/notify/receiver"
	"github.com/zerokeeper/zero/fsm"
)

// changed is the event of a message whose incident is neither worse nor over.
const changed = "changed"

// endAwaited is how long the news that writes pass again waits for the incident's end, which would say the same.
const endAwaited = 5 * time.Second

// tellGroups keeps the receivers' picture of each group's availability true.
func (t *tracker) tellGroups(ctx context.Context, v view) (failed error) {
	stored, recent := t.stored(), v.failovers()
	for _, g := range v.state.Groups() {
		c, pages, others := v.groups[g.Name], threadOf(stored, g.Name, true), threadOf(stored, g.Name, false)
		c.age(slices.Concat(pages.newest().Kinds, others.newest().Kinds))
		for _, th := range []thread{pages, others} {
			u := update{tracker: t, view: v, group: g, is: c, thread: th, pages: pages, row: th.newest()}
			failed = errors.Join(failed, u.tell(ctx, recent))
		}
	}
	return failed
}

// update compares what a thread's receivers know with a group's condition, at one look.
type update struct {
	view
	tracker *tracker
	group   *fsm.HostGroup
	is      *condition
	thread  thread
	pages   thread
	row     fsm.Incident // the thread's newest
}

// tell sends at most one message about the present state. Bad news goes first, and only good news depends on flapping.
func (u update) tell(ctx context.Context, recent []failover) error {
	c, told := u.is, gradeOf(u.row)
	f, failedOver := u.untold(recent)
	news, isNews := c.news(u.row, u.now)
	writing := c.grade < unknown && (told < unknown || c.better[unknown] > urgentEndsAfter)
	open := u.thread.open()
	switch {
	case failedOver && (c.grade < unknown || min(u.now.Sub(display.Time(f.ended)), u.tracker.watched) >= confirmWithin):
		return u.tellFailover(ctx, f)
	case failedOver, u.tracker.regroups():
		return nil
	case c.grade > told && c.lasts():
		return u.tellSetback(ctx, c.grade, u.now.Add(-c.held[c.grade]), c.worstFirst())
	case told >= unknown && u.hasImproved(told):
		return u.tellChange(ctx, u.standing(), u.receivers())
	case isNews && writing:
		further := slices.DeleteFunc(c.worstFirst(), func(t trouble) bool { return t.Key == news.Key })
		return u.tellSetback(ctx, gradeOfLevel[max(news.lasting(), warning)], news.since, append([]trouble{news}, further...))
	case told == well:
		return nil
	case u.isWell(told):
		return u.end(ctx, open)
	case len(open) > maxPages:
		return u.withdraw(ctx, *open[0])
	}
	return u.maintain(ctx, told)
}

// standing is the present grade of a group whose incident is open.
func (u update) standing() grade { return max(u.is.grade, degraded) }

// isSure reports whether the leader would see any trouble that is left.
func (u update) isSure() bool {
	return u.tracker.watched >= knowsAfter && u.hears(u.row) && !u.is.hides(u.row)
}

func (u update) isWell(told grade) bool {
	return u.is.better[degraded] >= u.pages.patience(told, u.now) && u.isSure()
}

// hasImproved reports whether a group has left a state without known writes, but not for the incident's end.
func (u update) hasImproved(told grade) bool {
	c, patience := u.is, u.pages.patience(told, u.now)
	if c.grade == well && u.isSure() {
		patience += endAwaited
	}
	settled := c.better[unknown] >= urgentEndsAfter || c.steady >= grades[unknown].lastsAfter
	return c.better[told] >= patience && settled && !u.isWell(told)
}

// receivers lists those that know the open incident.
func (u update) receivers() []target {
	return slices.DeleteFunc(slices.Clone(u.targets), func(to target) bool { return !slices.Contains(u.row.Told, to.id()) })
}

func (u update) tellSetback(ctx context.Context, g grade, since time.Time, list []trouble) error {
	audience := u.thread.among(u.audience(u.group.Name, grades[g].level))
	row := u.rowFor(g, since)
	m := u.ofState(g, list, row.Since)
	m.Urgent = g >= endangered
	if gradeOf(u.row) >= unknown && g == degraded { // it is also the news that writes pass again
		audience = u.receivers()
	}
	if u.pages.patience(g, u.now) > urgentEndsAfter {
		m.Happened = append(m.Happened, "This comes and goes, so the good news waits until it has lasted for some minutes.")
	}
	return u.send(ctx, row, u.standing(), m, audience)
}

// rowFor returns the incident that gets a setback.
func (u update) rowFor(g grade, since time.Time) fsm.Incident {
	if u.row.ID == "" || u.thread.pagers && g >= endangered {
		return u.thread.next(g, since, u.now)
	}
	return u.row
}

func (u update) tellChange(ctx context.Context, g grade, audience []target) error {
	m := u.ofState(g, u.is.worstFirst(), u.row.Since)
	m.Event, m.Urgent = changed, g >= endangered
	row := u.row
	row.Kinds = nil // what the message leaves out is news again
	return u.send(ctx, row, g, m, audience)
}

func (u update) tellFailover(ctx context.Context, f failover) error {
	g := max(u.is.grade, endangered)
	if u.isStandby(f.Group) { // it is recorded even if nobody is left to tell, or it would page after a promotion
		g = u.standing()
	}
	shown, host := u.Health.ShowSwitch(u.state, f.Switch), incident.OfServer(u.state, f.FromAddress)
	row := u.rowFor(g, display.Time(min(f.Steps[0].Time, f.ended-int64(shown.OutageMS*1e6))))
	row.Switch = f.Number
	row.Kinds = append(slices.Clip(row.Kinds), mark(host, warning), mark(host, grades[min(g, endangered)].level))
	m := u.ofFailover(g, f, shown, row.Since)
	m.Urgent = g >= endangered
	if g < gradeOf(u.row) && f.MayBeLost == "" {
		m.Event = changed
	}
	u.is.held = [len(grades)]time.Duration{} // the new primary starts without the old one's outage
	u.is.better[degraded] = 0
	return u.send(ctx, row, g, m, u.thread.among(u.witnesses(f.Group, grades[g].level, f.ended)))
}

func (u update) send(ctx context.Context, row fsm.Incident, g grade, m receiver.Message, audience []target) error {
	row = withGrade(row, g)
	row.Kinds = slices.Compact(slices.Sorted(slices.Values(slices.Concat(row.Kinds, u.is.marks()))))
	return u.tracker.raise(ctx, row, row.Level, m, audience)
}

// end ends incidents, the oldest first. The newest thus has the thread's state until all have ended.
func (u update) end(ctx context.Context, rows []*fsm.Incident) error {
	for _, stored := range rows {
		row := *stored
		row.Ended = u.now.Add(-u.is.better[degraded]).UnixNano()
		if err := u.tracker.record(ctx, row, u.ofRecovery(row), row.Told); err != nil {
			return err
		}
	}
	return nil
}

// withdraw ends a pager's alert that newer ones have replaced.
func (u update) withdraw(ctx context.Context, row fsm.Incident) error {
	row.Ended = u.now.UnixNano()
	return u.tracker.record(ctx, row, receiver.Message{Event: receiver.Over, Title: u.titled(row.Group) + ": an alert that newer ones replace"}, row.Told)
}

// maintain tells a receiver that was added meanwhile, and forgets the troubles that have long been gone, so that they are news again.
func (u update) maintain(ctx context.Context, told grade) error {
	row := u.row
	audience := u.thread.among(u.audience(row.Group, row.Level))
	added := slices.DeleteFunc(audience, func(to target) bool { return slices.Contains(row.Told, to.id()) })
	if len(added) > 0 && u.is.grade == told {
		return u.tellChange(ctx, told, added)
	}
	row.Kinds = slices.DeleteFunc(slices.Clone(row.Kinds), func(m string) bool { return u.is.absent[m] >= easesAfter })
	if len(row.Kinds) == len(u.row.Kinds) || !u.isSure() || u.is.rebuilds() {
		return nil
	}
	if told == endangered && u.is.grade == degraded {
		return u.tellChange(ctx, degraded, u.receivers())
	}
	return u.tracker.record(ctx, row, receiver.Message{}, nil)
}
