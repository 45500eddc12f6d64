package events

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/zerokeeper/zero/cluster/keeper/feature"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/clip"
	"github.com/zerokeeper/zero/transport/wait"
)

// The requests and outcomes of these events. A raised finding has its severity as the outcome.
const (
	findingRaised  = "FindingRaised"
	findingCleared = "FindingCleared"
	outcomeCleared = "cleared"
)

const (
	// warmUp is how long a new leader raises nothing, because proxies and agents are still looking for it.
	warmUp = 5 * time.Second
	// takeOver is how long a new leader must miss an earlier leader's finding. Some checks watch for a while before they report.
	takeOver = 90 * time.Second
	// calmAfter is how long a cleared finding must stay away, so that its return is no flapping.
	calmAfter = time.Hour
	// yieldFor is how long events wait for a running switch.
	yieldFor = 10 * time.Second
	// maxUnwritten bounds the events that wait for Raft. Further changes are recorded if they last until there is room.
	maxUnwritten = 1024
)

// absences are the times for which a finding must be gone. They grow with each return, so that flapping makes few events.
var absences = wait.Backoff{Min: time.Second, Max: 15 * time.Minute}

var severities = []api.Severity{api.SeverityNote, api.SeverityWarning, api.SeverityCritical}

// course is what a leader knows of one finding.
type course struct {
	since     time.Time    // zero after it has cleared
	gone      time.Time    // of the first look that missed it; zero while it stands
	recorded  api.Severity // the highest in the log; empty: it was not raised
	inherited bool         // only an earlier leader has seen it
	breaks    int          // times that it went and came back since it was raised
	clearings int
}

// findingLog turns one term's findings into events. The event log itself tells a new leader which findings stand.
type findingLog struct {
	*Log
	began     time.Time
	courses   map[string]*course // by the events' subject
	unwritten []fsm.Event
	drained   time.Time // when nothing waited
}

// WatchFindings returns the function to which a leader shows its findings, every few seconds of one term.
func (l *Log) WatchFindings() func(context.Context, []api.Finding) {
	f := &findingLog{Log: l, began: l.env.Now(), courses: map[string]*course{}}
	f.drained = f.began
	f.inherit()
	return func(ctx context.Context, list []api.Finding) {
		if l.started() {
			f.look(list, l.env.Now())
			f.drain(ctx, l.env.Now())
		}
	}
}

func (f *findingLog) inherit() {
	past, _ := f.store.State().EventsAfter(0, 0)
	for _, e := range past {
		subject := e.Cause.Subject
		switch {
		case kindOf(e) != fsm.EventFinding:
		case e.Cause.Request == findingCleared:
			delete(f.courses, subject)
		case f.courses[subject] == nil:
			f.courses[subject] = &course{since: time.Unix(0, e.Time), recorded: api.Severity(e.Outcome), inherited: true}
		default:
			f.courses[subject].recorded = api.Severity(e.Outcome)
		}
	}
}

// subjectOf identifies a finding. It ends with about.
func subjectOf(f api.Finding) string {
	subject := pair("finding", f.Kind)
	if f.Group != "" {
		subject += " " + pair("hostGroup", f.Group)
	}
	return clip.Valid(subject+about(f.Subject), fsm.MaxEventText)
}

func about(subject string) string { return " " + pair("about", subject) }

func (f *findingLog) look(list []api.Finding, now time.Time) {
	standing := map[string]bool{}
	for _, found := range list {
		subject := subjectOf(found)
		standing[subject] = true
		f.see(subject, found, now)
	}
	unheard := f.unheard()
	for _, subject := range slices.Sorted(maps.Keys(f.courses)) {
		if !standing[subject] {
			unknown := slices.ContainsFunc(unheard, func(end string) bool { return strings.HasSuffix(subject, end) })
			f.miss(subject, unknown, now)
		}
	}
}

// unheard returns the ends of the subjects about servers whose agents are silent. Nobody knows whether those findings still stand.
func (f *findingLog) unheard() (ends []string) {
	state := f.store.State()
	for _, g := range state.Groups() {
		for _, address := range g.Datasources {
			if _, fresh := f.env.Agents.Beat(address); !fresh {
				ends = append(ends, about(address))
			}
		}
	}
	return ends
}

// see raises a finding at its second look, and again when it gets more severe.
func (f *findingLog) see(subject string, found api.Finding, now time.Time) {
	if f.courses[subject] == nil {
		f.courses[subject] = new(course)
	}
	c := f.courses[subject]
	if c.recorded != "" && !c.gone.IsZero() && !c.inherited {
		c.breaks++
	}
	c.gone, c.inherited = time.Time{}, false
	if c.since.IsZero() {
		c.since = now
		return
	}
	worse := slices.Index(severities, found.Severity) > slices.Index(severities, c.recorded)
	if !worse || now.Sub(f.began) < warmUp || len(f.unwritten) >= maxUnwritten {
		return
	}
	if c.recorded == "" {
		now = c.since
	}
	c.recorded = found.Severity
	f.unwritten = append(f.unwritten, f.findingEvent(findingRaised, subject, string(found.Severity), found.Text, now))
}

// miss clears a finding that has been gone for long enough. The event has the time at which it went.
func (f *findingLog) miss(subject string, unknown bool, now time.Time) {
	c := f.courses[subject]
	if unknown && c.recorded != "" {
		c.gone = time.Time{}
		return
	}
	if c.gone.IsZero() {
		c.gone = now
	}
	absent := now.Sub(c.gone)
	if c.recorded == "" {
		c.since = time.Time{}
		if c.clearings == 0 || absent > calmAfter {
			delete(f.courses, subject)
		}
		return
	}
	if absent < absences.At(2*c.clearings) || c.inherited && absent < takeOver || len(f.unwritten) >= maxUnwritten {
		return
	}
	detail := lasted(c.gone.Sub(c.since))
	if c.breaks > 0 {
		detail += fmt.Sprintf(", in which it came %d times", c.breaks+1)
	}
	f.unwritten = append(f.unwritten, f.findingEvent(findingCleared, subject, outcomeCleared, detail, c.gone))
	*c = course{gone: c.gone, clearings: c.clearings + 1}
}

func lasted(d time.Duration) string { return "lasted " + max(d, 0).Round(time.Second).String() }

func (l *Log) findingEvent(request, subject, outcome, detail string, at time.Time) fsm.Event {
	return fsm.Event{Time: at.UnixNano(), Outcome: outcome, Count: 1, Cause: fsm.Cause{
		Kind: l.storedKind(fsm.EventFinding), Role: fsm.RoleZero, Proved: true, Request: request, Subject: subject, Detail: clip.Marked(detail, fsm.MaxEventText),
	}}
}

// drain writes one entry at most.
func (f *findingLog) drain(ctx context.Context, now time.Time) {
	n := min(len(f.unwritten), fsm.MaxEventsAtOnce)
	if n > 0 {
		if switching(f.store.State()) && now.Sub(f.drained) < yieldFor {
			return
		}
		if err := f.propose(ctx, f.unwritten[:n]...); err != nil {
			f.env.Log.Debug("cannot record findings yet", "events", len(f.unwritten), "error", err)
			return
		}
	}
	f.unwritten, f.drained = f.unwritten[n:], now
}

// propose stores events if this keeper leads.
func (l *Log) propose(ctx context.Context, events ...fsm.Event) error {
	ctx, cancel := context.WithTimeout(ctx, flushTime)
	defer cancel()
	_, err := feature.Refused(l.store.Propose(ctx, fsm.Header{}, &fsm.RecordEvents{Events: events}))
	return err
}
