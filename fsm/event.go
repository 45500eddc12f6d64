package fsm

import (
	"slices"
	"strings"
)

// EventLevel is the feature level from which the state keeps an event log.
const EventLevel = 11

// Kinds of events. Each kind has its own bound, so that a flood of one kind displaces no other.
const (
	EventChange   = "change"   // by an operator or by zero, and enrolments
	EventRoutine  = "routine"  // by a daemon in its ordinary work
	EventRefusal  = "refusal"  // attempts that changed nothing
	EventSections = "sections" // counts of writes
	EventFinding  = "finding"  // a finding was raised or has cleared
	EventCrash    = "crash"    // of a database server
)

// findingEventLevel is the feature level from which findings and crashes have bounds of their own.
const findingEventLevel = 20

// keptEvents is how many events of each kind the state holds.
var keptEvents = map[string]uint64{EventChange: 10000, EventRoutine: 2000, EventRefusal: 2000, EventSections: 1000, EventFinding: 5000, EventCrash: 1000}

// KeepsEvents reports whether the state's feature level has that kind of events.
func (s *State) KeepsEvents(kind string) bool { return keepsEvents(s.meta(), kind) }

func keepsEvents(m meta, kind string) bool {
	if kind == EventFinding || kind == EventCrash {
		return m.featureLevel() >= findingEventLevel
	}
	return keptEvents[kind] > 0
}

// Outcomes of events. A change that takes time also ends with the last state of its record, such as rolled-back.
const (
	EventOK      = "ok"
	EventStarted = "started" // a later event tells the end
)

// Bounds of events.
const (
	// MaxEventsAtOnce is how many events one RecordEvents may carry.
	MaxEventsAtOnce = 128
	// MaxEventText bounds each text of an event, in bytes. Longer texts are cut.
	MaxEventText = 512
)

// Cause says who asked for what. In a Header it makes the command an event, within the same log entry.
type Cause struct {
	Kind    string
	Role    string
	Name    string
	Proved  bool   // by a certificate of the fleet
	From    string // the caller's network address
	Request string
	Subject string
	Detail  string
}

// Event is one line of the event log. It never changes.
type Event struct {
	Cause   Cause
	Time    int64
	Outcome string
	Code    uint16 // of a refusal or failure
	Count   uint64 // of alike events from Time on; 0: one

	// The state machine sets the rest.
	Epoch    uint64 // of the cluster; a restore reuses numbers under a higher epoch
	Number   uint64 // 1, 2, 3 … over all kinds
	Seq      uint64 // 1, 2, 3 … within the kind
	Previous uint64 // the Number of the kind's event before this one
}

func eventKey(kind string, seq uint64) []byte { return append(key(kind), number(seq)...) }

// RecordEvents appends events that have no command of their own. An event without a time gets the header's.
type RecordEvents struct {
	Events []Event
}

func (*RecordEvents) commandType() Type { return typeRecordEvents }

func (c *RecordEvents) apply(t *txn) ([]byte, *Refusal) {
	if len(c.Events) > MaxEventsAtOnce {
		return nil, refuse(CodeTooLarge, "%d events at once; at most %d", len(c.Events), MaxEventsAtOnce)
	}
	for _, e := range c.Events {
		if !keepsEvents(t.meta(), e.Cause.Kind) {
			return nil, refuse(CodeBadRequest, "no event of kind %q", e.Cause.Kind)
		}
		t.record(e)
	}
	return nil, nil
}

// record appends an event, and drops the oldest of its kind at the bound. An unknown kind counts as EventChange.
func (t *txn) record(e Event) {
	if !keepsEvents(t.meta(), e.Cause.Kind) {
		e.Cause.Kind = EventChange
	}
	c := &e.Cause
	for _, text := range []*string{&c.Role, &c.Name, &c.From, &c.Request, &c.Subject, &c.Detail, &e.Outcome} {
		*text = strings.ToValidUTF8((*text)[:min(len(*text), MaxEventText)], "?")
	}
	if e.Time == 0 {
		e.Time = t.header.Time
	}
	e.Epoch, e.Number, e.Seq, e.Previous = t.meta().Epoch, t.lastEvent(byNumber, nil).Number+1, 1, 0
	if last := t.lastEvent("id", key(c.Kind)); last.Number != 0 {
		e.Seq, e.Previous = last.Seq+1, last.Number
	}
	t.put(tableEvents, &e)
	if kept := keptEvents[c.Kind]; e.Seq > kept {
		t.drop(tableEvents, first[Event](t.Txn, tableEvents, eventKey(c.Kind, e.Seq-kept)))
	}
}

// eachEventBack calls f for the events whose key has that prefix, newest first, until it returns false.
func (t *txn) eachEventBack(index string, prefix []byte, f func(*Event) bool) {
	rows, err := t.GetReverse(tableEvents, index+"_prefix", prefix)
	if err != nil {
		panic("fsm: read events: " + err.Error()) // a bug: the schema is fixed
	}
	for row := rows.Next(); row != nil && f(row.(*Event)); row = rows.Next() {
	}
}

// lastEvent returns the newest event whose key has that prefix, or the zero Event.
func (t *txn) lastEvent(index string, prefix []byte) (last Event) {
	t.eachEventBack(index, prefix, func(e *Event) bool {
		last = *e
		return false
	})
	return last
}

// EventsAfter returns the events after a position, oldest first. dropped lists the kinds that have lost events since then.
func (s *State) EventsAfter(epoch, number uint64) (events []*Event, dropped []string) {
	t := &txn{Txn: s.txn()}
	t.eachEventBack(byNumber, nil, func(e *Event) bool {
		after := e.Epoch > epoch || e.Epoch == epoch && e.Number > number
		if after {
			events = append(events, e)
		}
		return after
	})
	slices.Reverse(events)
	for _, e := range events {
		// A later epoch may have reused the position's number, so every loss counts there.
		if lost := e.Previous > number || e.Previous > 0 && e.Epoch > epoch; lost && firstBy[Event](t.Txn, tableEvents, "id", eventKey(e.Cause.Kind, e.Seq-1)) == nil {
			dropped = append(dropped, e.Cause.Kind)
		}
	}
	return events, dropped
}
