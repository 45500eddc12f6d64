package incident

import (
	"cmp"
	"sync"
	"time"

	"github.com/zerokeeper/zero/transport/api"
)

// newLeader is the time in which a leader still finds what began before its term.
const newLeader = 20 * time.Second

// ID tells a finding from all others.
type ID struct{ Kind, Group, Subject string }

// IDOf returns a finding's ID.
func IDOf(f api.Finding) ID { return ID{f.Kind, f.Group, f.Subject} }

// Timeline records when findings come and go. Every round of checks feeds it, whoever has asked for that round.
// The zero value is a follower's.
type Timeline struct {
	mu      sync.Mutex
	led     time.Time // start of the term; zero on a follower
	looked  time.Time
	delays  Delays
	courses map[ID]course
}

// course is the recent past of one finding.
type course struct {
	since time.Time // every round since then has found it; zero if the last has not
	alarm Alarm
}

// Alarm is a time in which a finding was more than a note. It goes on through short gaps, so a finding that flaps is one alarm.
type Alarm struct {
	Since   time.Time
	Present bool        // in the last round
	Finding api.Finding // as last seen

	held, gone time.Duration
}

// Delays say when an alarm counts, and when it ends.
type Delays struct {
	Settle time.Duration // it must have been present for longer in all, or gone for longer at a stretch
	Step   time.Duration // the most that one round counts for, so that a pause of the keeper neither begins nor ends an alarm
}

// Lead dates findings from a term's start on. The zero time ends the term.
func (t *Timeline) Lead(start time.Time) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.led = start
	for id, c := range t.courses {
		t.courses[id] = course{alarm: c.alarm}
	}
}

// Resume replaces the alarms with those that an earlier leader has raised, given with their starts.
func (t *Timeline) Resume(delays Delays, raised map[ID]time.Time) {
	t.mu.Lock()
	defer t.mu.Unlock()
	next := map[ID]course{}
	for id, c := range t.courses {
		next[id] = course{since: c.since}
	}
	for id, since := range raised {
		next[id] = course{since: next[id].since, alarm: Alarm{Since: since, held: delays.Settle + delays.Step}}
	}
	t.delays, t.looked, t.courses = delays, time.Now(), next
}

// Record takes the folded findings of one round.
func (t *Timeline) Record(list []api.Finding, now time.Time) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.led.IsZero() {
		return
	}
	step := min(time.Since(t.looked), t.delays.Step)
	next := make(map[ID]course, len(list))
	for id, c := range t.courses {
		c.alarm.Present, c.alarm.gone = false, c.alarm.gone+step
		if c.alarm.held > 0 && c.alarm.gone <= t.delays.Settle {
			next[id] = course{alarm: c.alarm}
		}
	}
	for _, f := range list {
		id := IDOf(f)
		was := t.courses[id]
		c := course{since: cmp.Or(was.since, now), alarm: next[id].alarm}
		if f.Incident == OfElection { // what a new leader is unsure of has not ended
			f.Severity = cmp.Or(f.Unannounced, f.Severity)
		}
		if f.Severity != api.SeverityNote {
			c.alarm = Alarm{Since: cmp.Or(was.alarm.Since, now), Present: true, Finding: f, held: was.alarm.held + step}
		}
		next[id] = c
	}
	t.looked, t.courses = time.Now(), next
}

// Date gives a start to each finding that has none. What a leader finds by its first look may be older than its term.
func (t *Timeline) Date(list []api.Finding, now time.Time) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for i, f := range list {
		if f.Since.IsZero() && !t.led.IsZero() {
			at := cmp.Or(t.courses[IDOf(f)].since, now)
			list[i].Since, list[i].OrEarlier = at.UTC().Truncate(time.Second), at.Sub(t.led) < newLeader
		}
	}
}

// Lasted returns for how long this leader has seen a finding, which is 0 for a new one.
func (t *Timeline) Lasted(id ID, now time.Time) time.Duration {
	t.mu.Lock()
	defer t.mu.Unlock()
	return now.Sub(cmp.Or(t.courses[id].since, now))
}

// Alarms returns the alarms that have settled, and have not ended.
func (t *Timeline) Alarms() map[ID]Alarm {
	t.mu.Lock()
	defer t.mu.Unlock()
	settled := map[ID]Alarm{}
	for id, c := range t.courses {
		if c.alarm.held > t.delays.Settle {
			settled[id] = c.alarm
		}
	}
	return settled
}
